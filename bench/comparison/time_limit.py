"""A limit for work of the main thread, whatever it waits for."""

import contextlib
import signal
import typing


class Overdue(Exception):
    """Not an OSError as TimeoutError is: who waits for a server to start would take it and go on."""


@contextlib.contextmanager
def time_limit(seconds: float) -> typing.Iterator[None]:
    def overdue(*_: object) -> None:
        raise Overdue(f"not done after {seconds:g} s")

    earlier = signal.signal(signal.SIGALRM, overdue)
    signal.setitimer(signal.ITIMER_REAL, seconds)
    try:
        yield
    finally:
        signal.setitimer(signal.ITIMER_REAL, 0)
        signal.signal(signal.SIGALRM, earlier)
