"""Follows the advice in refusals. Advice works if its command succeeds, or leads to another one that does."""

import re

from checks import check_keys
from steps.registry import STEPS, each, step
from world import OPERATOR

ADVICE = re.compile(r"`(custos [^`]+)`|To allow it: (custos .+)")
READING = re.compile(r"custos (status|\S+ (list|show|status|verdicts?|why|explain|get|keys|drift))\b[^A-Z]*")
# The commands that change something are run as the steps that know their effect on the model.
AS_STEPS = {r"host approve ([a-z]\S+)": "approve {}", r"host admit (\S+)": "admit {}",
            r"host replace-tpm (\S+)": "replace_tpm {}", r"host quarantine (\S+) off": "release {}",
            r"host forget (\S+)": "forget {}", r"host remove (\S+)": "remove {}",
            r"trust allow (\S+)": "allow {}",
            r"host-group set (\S+) --add (\S+)": "change_group {} {}",
            r"image firmware (\S+) --from (\S+)": "share_firmware {} {}",
            r"provider set (\S+) --(hosts|images) (\S+)": "restrict {} {} {}",
            r"host attest (\S+)": "ask_to_attest {}",
            r"host approve (\S+) --as-image NAME": "approve_as_image {} base",
            r"host-group create (\S+) --hosts (\S+)": "create_group {} {}",
            r"backup create": "back_up passphrase"}
HOPS_MAX = 3


def commands_in(text):
    return [quoted or plain for quoted, plain in ADVICE.findall(text)]


def check_reading_advice(w):
    """Runs each command that the refusals of this step suggest and that only reads, once in a history."""
    for command in {one for _, answer in w.answers if not answer for one in commands_in(answer.text)}:
        if READING.fullmatch(command) and command not in w.kept.tried_advice and not w.model.fault:
            w.kept.tried_advice.add(command)
            if (answer := w.look(command.removeprefix("custos "))).code > 2:
                w.complain("advice does not work", f"{command}: {answer.text}")


def _as_step(w, text, is_certain=False):
    """Returns the first suggested step. A refusal may offer a command for each of several cases, so unless it
    `is_certain`, the step must fit the model."""
    for command in commands_in(text):
        for pattern, line in AS_STEPS.items():
            if found := re.fullmatch(f"custos {pattern}", command):
                name, *words = line.format(*found.groups()).split()
                if (is_certain and name != "approve") or tuple(words) in STEPS[name].choices(w):
                    return STEPS[name], words
    return None


def _act_when_connected(w, one, words):
    """Repeats a step while its running host is still looking for the active coordinator, or is still
    taken for two machines after its copy has stopped."""
    results = []

    def is_away():
        results.append(one.act(w, *words))
        return (not results[-1] and w.model.machine_of(words[0]) and
                re.search("is not connected|two machines connect", text := w.answers[-1][1].text) and text)
    w.eventually("advice does not work", is_away)
    return results[-1]


def _follow(w, text, is_certain=False):
    for hop in range(HOPS_MAX):
        if not (found := _as_step(w, text, is_certain and hop == 0)):
            return False
        if _act_when_connected(w, *found):
            return True
        if not commands_in(refusal := w.answers[-1][1].text):
            break
        text = refusal
    w.complain("advice does not work", f"{text} -> {w.answers[-1][1].text}")
    return False


def remember_refusal(w):
    line, answer = w.answers[-1] if w.answers else ("", True)
    is_usable = line and not answer and w.actor == OPERATOR and not w.model.fault
    w.kept.refusal = answer.text if is_usable else ""


@step(40, lambda w: [()] if _as_step(w, w.kept.refusal) else [], "operator", is_basic=True)
def follow_advice(w):
    """Follows the advice in the refusal of the last step."""
    return _follow(w, w.kept.refusal)


def _questions(w):
    """People mostly ask about a host that gets no keys."""
    hosts = [name for name, host in w.config.hosts.items() if (machine := w.model.machine_of(name)) and
             w.model.is_set_up(machine) and machine.tpm == host.tpm]
    pairs = [] if w.model.fault else each(w.config.providers, hosts)
    return pairs + 5 * [one for one in pairs if w.model.may_use(w.model.machine_of(one[1]), one[0]) is False]


@step(4, _questions, "operator", is_basic=True)
def ask_why(w, provider, host):
    answer = w.custos(f"provider why {provider} {host}")
    allowed = w.model.may_use(w.model.machine_of(host), provider)
    if answer and allowed == ("gets no keys" in answer.out) and w.config.providers[provider].current:
        w.complain("provider why is wrong", answer.text)
    if _follow(w, answer.out.splitlines()[-1] if answer else answer.err, is_certain=bool(answer)):
        check_keys(w)
        if w.look(f"provider why {provider} {host}").out.startswith(answer.text.partition("\n")[0]):
            w.complain("advice does not work", f"the refusal stays: {answer.out}")
    return answer
