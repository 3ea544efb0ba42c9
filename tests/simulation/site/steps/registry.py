"""The list of all steps."""

import dataclasses
import itertools
from typing import Callable

STEPS = {}


@dataclasses.dataclass
class Step:
    act: Callable
    weight: float
    choices: Callable
    right: str
    is_basic: bool


def step(weight, choices=lambda w: [()], right="", is_basic=False):
    """Registers a function that acts on the site, updates the model, and returns whether it had an effect.

    `choices` returns the tuples of words with which the step is possible now. A step with a `right` is an
    administrator's change: it must warn before it costs a host a key, and other users try it too, unless the
    right is "operator". Each history leaves out some steps, but no basic one."""
    def register(act):
        STEPS[act.__name__] = Step(act, weight, choices, right, is_basic)
        return act
    return register


def each(*lists):
    """Returns all combinations of one word from each list, in a fixed order."""
    return list(itertools.product(*map(sorted, lists)))


def when(condition):
    return [()] if condition else []
