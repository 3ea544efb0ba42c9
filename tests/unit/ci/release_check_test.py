"""Runs the program behind `./dev release-check` in a small repository, with shell commands as its steps."""

import fcntl
import os
import pathlib
import re
import signal
import subprocess
import sys
import tempfile
import unittest

TREE = pathlib.Path(__file__).resolve().parents[3]
sys.path.insert(0, str(TREE / ".ci/release"))

import in_debian_13
import release_steps
import step_inputs

PROGRAM = """import sys
sys.path.insert(0, {folder!r})
import release_check, release_steps, step_process
release_check.PROGRESS_S = 0.1
step_process.CLEANUP_S = {cleanup_s}
sys.exit(release_check.main([release_steps.Step(*step) for step in {steps!r}]))
"""
START_DAEMON = "setsid sleep 600 & echo $! >build/daemon"


class ReleaseCheck(unittest.TestCase):
    uses = ()

    def setUp(self):
        self.tree = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()), "tree")
        self.tree.mkdir()
        self.steps, self.limit_s, self.cleanup_s = {"one": "true"}, 100, 100
        (self.tree / ".gitignore").write_text("build/\n")
        (self.tree / "source").write_text("first")
        self.git("init")
        self.first = self.commit()

    def git(self, *arguments):
        return subprocess.run(["git", "-c", "user.name=Test", "-c", "user.email=t@example.org", *arguments],
                              cwd=self.tree, check=True, capture_output=True, text=True).stdout.strip()

    def commit(self):
        self.git("add", ".")
        self.git("commit", "--no-gpg-sign", "--message", "Change")
        return self.git("rev-parse", "--short", "HEAD")

    def start(self, *arguments, stderr=subprocess.STDOUT):
        steps = [(name, command, self.limit_s, f"part_{name[0]}", self.uses, name.startswith("vm"))
                 for name, command in self.steps.items()]
        program = PROGRAM.format(folder=str(TREE / ".ci/release"), steps=steps, cleanup_s=self.cleanup_s)
        process = self.enterContext(subprocess.Popen(
            [sys.executable, "-c", program, *arguments], cwd=self.tree, text=True, stdout=subprocess.PIPE,
            stderr=stderr))
        self.addCleanup(process.terminate)
        return process

    def finish(self, process, code):
        self.output = process.stdout.read()
        self.assertEqual(process.wait(), code, self.output)

    def check(self, *arguments, code=0):
        """Returns the names of the steps that ran."""
        self.finish(self.start(*arguments), code)
        return re.findall(r"\] (\S+): running ", self.output)

    def start_until_ready(self, **streams):
        process = self.start(**streams)
        self.assertTrue(any(line.endswith(" ready\n") for line in process.stdout))
        return process

    def assert_row(self, step, outcome, commit=None):
        cells = (step, re.escape(outcome), r"\S+", re.escape(commit or self.first))
        self.assertRegex(self.output, f"(?m)^{' +'.join(cells)} ")

    def assert_daemon_is_gone(self):
        self.assertFalse(pathlib.Path("/proc", (self.tree / "build/daemon").read_text().strip()).exists())

    def test_continues_after_a_failure_and_repeats_only_that_step(self):
        self.steps = {"bad": "echo the reason >&2; exit 3", "good": "true"}
        self.assertEqual(self.check(code=1), ["bad", "good"])
        self.assertIn("\n    the reason\n", self.output)
        self.assertEqual(self.check(code=1), ["bad"])
        self.assert_row("bad", "failed (exit 3)")
        self.assert_row("good", "passed")
        self.assertEqual((self.tree / "build/release-check/bad.log").read_text(), "the reason\n")

    def test_a_pass_depends_on_the_files_and_not_on_the_commit(self):
        self.check()
        (self.tree / "folder").mkdir()
        for name in ("source", "folder/untracked"):
            (self.tree / name).write_text("second")
            self.assertEqual(self.check(), ["one"])
        self.assert_row("one", "passed", f"{self.first}+changes")
        self.assertEqual(self.git("diff", "--cached"), "")
        self.commit()
        self.assertEqual(self.check(), [])

    def write(self, name, text):
        (self.tree / name).parent.mkdir(parents=True, exist_ok=True)
        (self.tree / name).write_text(text)

    def test_another_clone_has_the_committed_passes(self):
        self.check()
        self.assertIn("Commit .ci/release/passes.json", self.output)
        self.commit()
        self.git("clone", ".", "../clone")
        self.tree = self.tree.with_name("clone")
        self.check("--status")
        self.assert_row("one", "passed")
        self.assertNotIn("Commit ", self.output)

    def test_only_the_inputs_of_a_step_void_its_pass(self):
        self.uses = ("tests/own/*", "pages/run*.md")
        self.write("pages/run.md", "Text\n```sh\ntrue\n```\n")
        self.check()
        for name in ("pages/run.md", "docs/README.md", "docs/a.png", "room/README.md", "tests/other/a.py"):
            self.write(name, "Other text\n```sh\ntrue\n```\n")
        (self.tree / "pages/run-\udce9.md").symlink_to("nowhere")
        self.check("--status")
        for name in ("pages/run.md", "tests/own/a.py", "new-room/a.cpp"):
            self.write(name, "```sh\nfalse\n```\n")
            self.assertEqual(self.check(), ["one"], name)
        for text in ("## Heading\n```sh\nfalse\n```\n", "```python\n1\n```\n", "```python\n2\n```\n"):
            self.write("pages/run.md", text)
            self.assertEqual(self.check(), ["one"], text)
        self.steps = {"one": "true --longer"}
        self.check("--status", code=1)

    def test_a_step_depends_on_the_modules_and_pages_that_its_script_uses(self):
        scripts = {"simulate-site": "simulate", "simulate-planted": "planted", "torture-raft": "torture",
                   "upgrade-4cbb865": "rolling_upgrade_test", "machine-boot": "volume_test",
                   "machine-updates": "update_test", "machine-approval": "approval_test",
                   "machine-server": "server_test", "network-manager": "network_manager_test",
                   "arm64": "arm64_test"}
        steps = {step.name: step for step in release_steps.steps_of(TREE)}
        for name, script in scripts.items():
            [first] = TREE.glob(f"tests/**/{script}.py")
            folders = (first.parent, TREE / "tests/system", TREE / "tests/system/root")
            used = [first]
            for file in used:
                self.assertTrue(step_inputs.is_input(str(file.relative_to(TREE)), steps[name].uses), file)
                text = file.read_text()
                found = [folder / f"{module.replace('.', '/')}.py" for folder in folders
                         for module in re.findall(r"(?m)^(?:from|import) ([\w.]+)", text)]
                found += [TREE / "docs" / page for page in re.findall(r'"([\w/-]+\.md)"', text)]
                used.extend({one for one in found if one.exists()} - set(used))

    def test_selects_a_part(self):
        self.steps = dict.fromkeys(("a1", "a2", "b1"), "true")
        self.assertEqual(self.check("part_a"), ["a1", "a2"])
        self.assertIn("The part part_a ran 2 of its steps in 0:", self.output)

    def test_runs_two_machines_at_a_time_and_other_steps_alone(self):
        self.steps = {"vm1": f"({START_DAEMON}); until [ -e build/third ]; do sleep 0.01; done; "
                             "kill -0 $(cat build/daemon)",
                      "vm2": "until [ -s build/daemon ]; do sleep 0.01; done", "vm3": "touch build/third",
                      "v": "true"}
        self.check()
        events = re.findall(r"\] (\S+: (?:running|passed))", self.output)
        self.assertEqual(events[:4], ["vm1: running", "vm2: running", "vm2: passed", "vm3: running"])
        self.assertEqual(events[6:], ["v: running", "v: passed"])
        self.assert_daemon_is_gone()

    def test_a_committed_pass_does_not_hide_a_failure_of_the_same_files(self):
        self.steps = {"one": "[ ! -e build/skip ] || exit 77; mkdir build/once"}
        self.check()
        self.commit()
        self.check("--again", code=1)
        self.git("checkout", ".")
        self.check("--status", code=1)
        self.write("build/skip", "")
        self.check(code=1)
        self.check("--status", code=1)

    def test_a_repeated_step_that_skips_its_tests_is_no_success(self):
        self.steps = {"one": "mkdir build/once || exit 77"}
        self.check()
        self.check("--again", code=1)
        self.check("--status", code=1)

    def test_an_earlier_pass_is_not_kept_after_a_later_failure(self):
        self.steps = {"one": "grep first source"}
        self.check()
        self.commit()
        self.write("source", "second")
        self.check(code=1)
        self.git("checkout", ".")
        self.write("source", "third")
        self.check("--status", "--keep-passes", code=1)

    def test_a_pass_names_the_tests_that_skipped_cases(self):
        self.steps = {"one": "echo '== Skipped some of their cases: a, b'"}
        self.check()
        self.check("--status")
        self.assertIn("one passed without some cases of a, b.", self.output)

    def test_the_packages_must_have_every_file_that_a_pass_covers(self):
        self.steps = {"one": f"CUSTOS_PACKAGED=1 {sys.executable} {step_inputs.__file__}"}
        self.write("room/new.cpp", "")
        self.check(code=1)
        self.assertIn("would lack room/new.cpp", self.output)
        self.commit()
        self.check()

    def test_keeps_earlier_passes_only_on_request(self):
        self.steps["two"] = "grep fixed source"
        self.check(code=1)
        (self.tree / "source").write_text("fixed")
        second = self.commit()
        self.assertEqual(self.check("--keep-passes"), ["two"])
        self.assert_row("one", "passed earlier")
        self.assert_row("two", "passed", second)
        self.assertEqual(self.check("--status", code=1), [])
        self.assert_row("one", "outdated pass")

    def test_an_accepted_pass_counts_with_its_reason_until_the_next_change(self):
        self.steps = {"one": "true", "two": "true"}
        self.check()
        self.write("source", "second")
        self.assertEqual(self.check("--accept", "only a message changed", "one"), [])
        self.check("--status", "one")
        self.assert_row("one", "accepted")
        self.assert_row("two", "outdated pass")
        self.assertRegex(self.output, r"one was accepted from \w+: only a message changed")
        self.write("source", "third")
        self.check("--status", "one", code=1)

    def test_only_named_steps_that_have_passed_can_be_accepted(self):
        self.steps = {"one": "true", "two": "false"}
        self.check(code=1)
        self.write("source", "second")
        self.check("--accept", "a reason", code=2)
        self.check("--accept", " ", "one", code=2)
        self.check("--accept", "a reason", "one", "two", code=1)
        self.assertIn("two has no pass to accept", self.output)
        self.check("--status", "one", code=1)

    def test_a_pass_does_not_count_if_files_changed_during_the_step(self):
        self.steps = {"one": "echo second >source"}
        self.check(code=1)
        (self.tree / "source").write_text("first")
        self.check("--status", code=1)

    def test_a_failure_replaces_an_earlier_pass(self):
        self.steps = {"one": "mkdir build/once"}
        self.check()
        self.check("--again", code=1)
        self.check("--status", "--keep-passes", code=1)

    def test_a_skipped_test_is_no_pass(self):
        reports = ("The following tests did not run:", "No tests were found!!!", "OK (skipped=1)",
                   "\033[0;32m[  SKIPPED ] 1 test.")
        self.steps = {"code": "exit 77", **{f"text-{i}": f"echo '{text}'" for i, text in enumerate(reports)}}
        self.check(code=1)
        for step in self.steps:
            self.assert_row(step, "skipped tests")

    def test_selects_steps_by_their_first_words(self):
        self.steps = dict.fromkeys(("a-1", "a-2", "ab", "c"), "true")
        self.assertEqual(self.check("c", "--list", "ab"), [])
        self.assertRegex(self.output, "ab +0:01:40 +true")
        self.assertEqual(self.check("a", "typo", code=2), [])
        self.assertEqual(self.check("c", "a", "a-1"), ["c", "a-1", "a-2"])
        self.assert_row("ab", "not run", "-")

    def test_kills_a_step_that_exceeds_its_limit(self):
        self.steps, self.limit_s, self.cleanup_s = {"one": "trap '' INT; sleep 600"}, 0.3, 0.1
        self.check(code=1)
        self.assert_row("one", "timed out")

    def test_kills_daemons_that_a_step_leaves_behind(self):
        self.steps = {"one": START_DAEMON}
        self.check()
        self.assert_daemon_is_gone()

    def test_an_interruption_lets_the_step_clean_up_and_prints_the_table(self):
        self.steps = {"one": f"trap 'touch build/cleaned; exit' INT; {START_DAEMON}; echo ready; wait",
                      "two": "true"}
        for number in (signal.SIGINT, signal.SIGTERM):
            process = self.start_until_ready()
            process.send_signal(number)
            self.finish(process, 128 + number)
            self.assert_row("one", "interrupted")
            self.assert_row("two", "not run", "-")
            self.assert_daemon_is_gone()
            (self.tree / "build/cleaned").unlink()

    def test_refuses_a_second_run_in_the_same_tree(self):
        self.steps, self.cleanup_s = {"one": "echo ready; sleep 600"}, 0.1
        self.start_until_ready()
        self.check(code=75)
        self.check("--status", code=1)
        self.assert_row("one", "unfinished")
        self.assertIn("A check is running", self.output)

    def test_does_not_start_beside_the_step_of_a_killed_check(self):
        self.steps = {"one": "echo ready; sleep 600"}
        process = self.start_until_ready()
        process.kill()
        process.wait()
        self.check(code=75)
        os.killpg(int(re.search(r"kill -- -(\d+)", self.output)[1]), signal.SIGTERM)
        with open(self.tree / "build/release-check/lock", "rb") as lock:
            fcntl.flock(lock, fcntl.LOCK_SH)
        self.check("--status", code=1)
        self.assertNotIn("A check is running", self.output)
        self.steps = {"one": "true"}
        self.assertEqual(self.check(), ["one"])

    def test_its_own_output_in_the_tree_does_not_void_a_pass(self):
        self.steps = {"one": "echo more >>nohup.out"}
        self.check()
        self.assertEqual(self.check(), [])

    def test_writes_nothing_to_the_repository(self):
        (self.tree / "source").write_text("second")
        before = self.git("count-objects")
        self.check()
        self.assertEqual(self.git("count-objects"), before)

    def test_a_deleted_file_voids_a_pass(self):
        self.check()
        (self.tree / "source").unlink()
        self.assertEqual(self.check(), ["one"])

    def test_prints_the_table_to_standard_error_if_the_reader_has_ended(self):
        self.steps, self.cleanup_s = {"one": "echo ready; sleep 600"}, 0.1
        process = self.start_until_ready(stderr=subprocess.PIPE)
        process.stdout.close()
        process.send_signal(signal.SIGINT)
        self.output = process.stderr.read()
        self.assertEqual(process.wait(), 130, self.output)
        self.assert_row("one", "interrupted")

    def test_keeps_the_log_of_each_failure(self):
        for text in ("first", "second"):
            self.steps = {"one": f"echo {text}; false"}
            self.check(code=1)
        self.steps = {"one": "true"}
        self.check()
        kept = re.search(r"Logs of earlier failures: (.*)", self.output)[1].split()
        self.assertEqual([(self.tree / name).read_text() for name in kept], ["first\n", "second\n"])

    def test_warns_of_missing_data_before_the_first_step(self):
        self.steps = {"one": "true", "two": "CI=1 true"}
        self.check()
        self.assertRegex(self.output, r"\AWarning: two cannot pass without \.\./shared/data")

    def test_explains_that_it_needs_a_clone(self):
        (self.tree / ".git").rename(self.tree / "other")
        self.check(code=1)
        self.assertIn("Run the check in a git clone", self.output)
        self.assertNotIn("Traceback", self.output)

    def test_names_a_damaged_file_of_results(self):
        self.check()
        (self.tree / "build/release-check/attempts.json").write_text("{")
        self.check(code=1)
        self.assertIn("attempts.json is damaged", self.output)

    def test_has_a_step_for_each_release(self):
        commands = {step.name: step.command for step in release_steps.steps_of(TREE)}
        for commit in ("4cbb865", "93fd6dd"):
            self.assertEqual(commands[f"upgrade-{commit}"], f"CUSTOS_PACKAGED=1 ./dev upgrade {commit}")

    def test_debian_13_gets_the_uncommitted_changes(self):
        (self.tree / "source").rename(self.tree / "moved")
        in_debian_13.copy_tree(self.tree, self.tree / "build/copy")
        self.assertEqual(self.git("-C", "build/copy", "ls-files").split(), [".gitignore", "moved"])


if __name__ == "__main__":
    unittest.main()
