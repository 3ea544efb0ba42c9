import type { VNode } from "preact";
import { call, textOf } from "../api/client";
import { step } from "../api/paths";
import type { Message } from "../api/types";
import { useReading } from "../state/reading";
import { Action } from "../ui/action";
import { Page, Shown } from "../ui/layout";
import { Table } from "../ui/table";
import { State, Time } from "../ui/values";

const FIRST_TASKS = 25;

interface Task {
  description: Message;
  status: string;
  cancelable: boolean;
  user: string;
  target: { id: string };
  custos_object?: string;
  start_time?: string;
  progress?: { total: number; completed: number };
  error?: { messages: Message[] };
}

/** "ti.tac.kms:Providers.create" as "Providers: create". */
function titleOf(task: Task): string {
  const words = task.description.default_message.replace(/.*:/, "").replace(".", ": ").replace(/[-_]/g, " ");
  return words.replace(/(?<=[a-z])[A-Z]/g, (letter) => ` ${letter.toLowerCase()}`);
}

export function Tasks(): VNode {
  const tasks = useReading<Record<string, Task>>("/cis/tasks?action=list", {
    read: (path) => call("POST", path, { result_spec: { exclude_result: true } }),
  });
  return (
    <Page title="Tasks" lead="Every change of the configuration runs as a task.">
      <div class="card">
        <Shown of={tasks}>
          {(all) => (
            <Table
              rows={Object.entries(all)
                .map(([id, task]) => ({ id, ...task }))
                .reverse()}
              id={(t) => t.id}
              empty="None yet."
              first={FIRST_TASKS}
              compact
              columns={{
                Task: (t) => (
                  <>
                    <p>{titleOf(t)}</p>
                    <small>{textOf(t.error?.messages)}</small>
                  </>
                ),
                Object: (t) => t.custos_object || t.target.id,
                By: (t) => t.user,
                Begun: (t) => <Time at={t.start_time} />,
                State: (t) => <State is={t.status} />,
                Answers: ({ progress, cancelable }) =>
                  progress?.total && (
                    <>
                      {cancelable && (
                        <progress aria-label="Answers" max={progress.total} value={progress.completed} />
                      )}{" "}
                      {progress.completed} of {progress.total}
                    </>
                  ),
                Actions: (t) =>
                  t.cancelable && (
                    <Action
                      label="Cancel task"
                      tone="danger"
                      needs="TrustedAdmin.ManageTrustedHosts"
                      run={() => call("POST", `/cis/tasks/${step(t.id)}?action=cancel`)}
                      done="Cancelled the task."
                    >
                      <p>No further member is asked. Those that have the change keep it.</p>
                    </Action>
                  ),
              }}
            />
          )}
        </Shown>
      </div>
    </Page>
  );
}
