"""What happens to machines."""

import shutil

from rig.agents import BOARDS, FIRMWARE, KERNELS
from steps.registry import each, step
from world import MACHINES


def members(w):
    return [name for name, machine in w.model.machines.items() if w.model.member_name(machine)]


def spare(w):
    """Returns the machines that are no members, or only copies of one."""
    disks = [machine.disk for machine in w.model.machines.values()]
    return [name for name, machine in w.model.machines.items() if not w.model.member_name(machine) or
            (disks.count(machine.disk) > 1 and not w.model.is_set_up(machine))]


@step(2, lambda w: each(w.running(), FIRMWARE, KERNELS))
def reboot(w, name, firmware, kernel):
    w.model.machines[name].firmware, w.model.machines[name].kernel = firmware, kernel
    w.power_on(name)
    return True


@step(0.7, lambda w: each(w.running()))
def power_off(w, name):
    w.note(f"{name} loses power")
    w.power_off(name)
    return True


@step(4, lambda w: each(set(members(w)) - set(w.running())), is_basic=True)
def power_on(w, name):
    w.power_on(name)
    return True


@step(1, lambda w: each(MACHINES, set(BOARDS) - {one.tpm for one in w.model.machines.values()}))
def new_board(w, name, tpm):
    """The board may have been in another machine before."""
    w.model.machines[name].tpm = tpm
    w.power_on(name)
    return True


@step(0.6, lambda w: each(members(w)))
def reinstall(w, name):
    w.note(f"the disk of {name} is erased")
    w.power_off(name)
    w.agents[name].erase()
    w.model.volumes = {volume: key for volume, key in w.model.volumes.items()
                       if any((agent.volumes / volume).exists() for agent in w.agents.values())}
    w.kept.unbound = {volume: machine for volume, machine in w.kept.unbound.items() if machine != name}
    for file in w.files.values():
        file.was_erased |= file.machine == name
    w.model.machines[name].disk = next(w.numbers)
    return True


@step(3, lambda w: each(set(spare(w)) & set(members(w))), is_basic=True)
def erase_copy(w, name):
    return reinstall(w, name)


@step(0.7, lambda w: [one for one in each(members(w), spare(w), ("clone", "theft")) if one[0] != one[1]])
def copy_disk(w, original, name, how):
    """Another machine boots a copy of a host's disk. After a theft, the host itself is off."""
    if how == "theft":
        power_off(w, original)
    reinstall(w, name)
    shutil.copytree(w.agents[original].disk, w.agents[name].disk, dirs_exist_ok=True)
    source, copy = w.model.machines[original], w.model.machines[name]
    copy.disk, copy.firmware, copy.kernel = source.disk, source.firmware, source.kernel
    w.power_on(name)
    return True
