import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { number } from "../logic/words";
import { useHosts } from "../state/hosts";
import { Shown } from "./layout";

const OFFERED_HOSTS = 12;

interface Props {
  name: string;
  label: string;
  chosen?: string[];
  /** If this is set, the user chooses exactly one host other than this. */
  oneExcept?: string;
}

/** Lets the user choose among any number of hosts. Those that were ever checked stay listed during a search. */
export function HostPicker({ name, label, chosen = [], oneExcept }: Props): VNode {
  const [search, setSearch] = useState("");
  const [kept, keep] = useState(chosen);
  const found = useHosts({ search, sort: "host", limit: OFFERED_HOSTS });
  const offered = (found.value?.hosts ?? []).map((one) => one.host);
  const more = (found.value?.matching ?? 0) - offered.length;
  const listed = [...new Set([...kept, ...offered])].filter((host) => host !== oneExcept).sort();
  function find(event: InputEvent): void {
    event.stopPropagation(); // A search changes nothing that a preview depends on.
    setSearch((event.target as HTMLInputElement).value.trim());
  }
  return (
    <fieldset class="choices">
      <legend>{label}</legend>
      {(search || more > 0) && (
        <input type="search" aria-label="Find a host" placeholder="Find a host" onInput={find} />
      )}
      {listed.map((host) => (
        <label key={host}>
          <input
            type={oneExcept ? "radio" : "checkbox"}
            name={name}
            value={host}
            required={!!oneExcept}
            defaultChecked={chosen.includes(host)}
            onChange={() => keep([...kept, host])}
          />
          {host}
        </label>
      ))}
      {found.error && <Shown of={found}>{() => null}</Shown>}
      {more > 0 && <small>{number(more)} more hosts match.</small>}
    </fieldset>
  );
}
