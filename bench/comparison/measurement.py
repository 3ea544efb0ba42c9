"""A measurement gives the figures of one or more rows of the table."""

import dataclasses
import typing

from debian_packages import Absent

from .site import Site
from .table import Goal, Row
from .time_limit import time_limit

SECONDS_MAX = 600  # of one measurement, with all that it has to start

# For each row what it is called, the figure that the goal is for, and in words what Custos did and what the
# other side did.
Figures = typing.Iterator[tuple[str, float | None, str, str]]


@dataclasses.dataclass(frozen=True)
class Measurement:
    """`rows`: what each row is called and its goal, if it has one."""
    name: str
    rows: dict[str, Goal | None]
    run: typing.Callable[[Site], Figures]

    def measure(self, site: Site) -> typing.Iterator[Row]:
        """Yields each row as soon as it is there. Whatever goes wrong is in the rows that are missing
        because of it: the other measurements go on."""
        left = dict(self.rows)
        try:
            with time_limit(SECONDS_MAX):
                for what, figure, ours, beside in self.run(site):
                    yield Row(what, ours, beside, figure, left.pop(what))
            missing: dict[str, typing.Any] = {"failed": "nothing was measured"}
        except Absent as e:
            missing = {"skipped": str(e)}
        except Exception as e:  # pylint: disable=broad-except  # it is in the table
            missing = {"failed": (str(e).strip().splitlines() or [type(e).__name__])[0]}
        for what, goal in left.items():
            yield Row(what, goal=goal, **missing)
