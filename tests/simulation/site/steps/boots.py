"""Images, approvals and firmware. Version N of an image has the kernel kN."""

import json
import tarfile

from model import NOTHING, Image, family, update
from rig.agents import FIRMWARE, KERNELS
from rig.callers import AUTHORITY, FLEET
from steps.registry import each, step

FAMILIES = ("app", "base")
LABELS = [f"{name}-{kernel[1:]}" for name in FAMILIES for kernel in KERNELS]
FIRMWARE_IDS = {"f1": "152b75539b01", "f2": "2f11aadb04fa"}  # As `custos image firmware` shows them.
RULES = {"updates": "updates {} on --signer stock/maker.pem", "no-updates": "updates {} off",
         "revocations": "secure-boot {} --revocations", "no-revocations": "secure-boot {} --off"}
IMAGES_MAX, APPROVALS_MAX = 3, 4


def versions(w, name):
    return sorted(label for label in w.config.images if family(label) == name)


def stored_labels(w):
    """Returns the label of each image by the name under which the site stores it."""
    return {name: f"{family(name)}-{image['version']}" for name, image in w.stored("base-images").items()}


def _lists_firmware(file):
    """Returns whether an exported image lists its own firmware, as it does since 0.2.0."""
    with tarfile.open(file) as archive:
        return "own_firmware" in json.load(archive.extractfile("image.json"))["image"]


@step(1.5, lambda w: each(set(LABELS) - set(w.config.images), FIRMWARE)
      if len(w.config.images) < IMAGES_MAX else [], "images", is_basic=True)
def import_image(w, label, firmware):
    # An earlier release may export no list of firmware, so its files are not used after an upgrade.
    (name, version), file = label.split("-"), f"{'old-' * w.is_earlier}{label}-{firmware}.tgz"
    if not (w.folder / file).exists():
        w.custos(f"image export --event-log stock/{firmware}-k{version}.log --name {name} --image-version "
                 f"{version} --out {file}", must=True)
    if done := w.custos(f"image import {file}", must=True):
        newest = [Image("", firmware), *(w.config.images[one] for one in versions(w, name))][-1]
        inherited = (newest.firmware | newest.named()) - newest.withdrawn - {firmware}
        w.config.images[label] = Image(f"k{version}", firmware, inherited, newest.withdrawn,
                                       is_old=w.is_earlier and not _lists_firmware(w.folder / file))
    return done


@step(20, lambda w: [] if w.config.images else each(FAMILIES), "images", is_basic=True)
def first_image(w, name):
    return import_image(w, f"{name}-1", "f1")


@step(1, lambda w: each(w.config.images), "images")
def delete_image(w, label):
    if done := w.custos("image delete " + label.replace("-", " ")):
        w.config.delete_image(label)
    return done


def _set_audit(w, label, is_on):
    if done := w.custos(f"image audit {label} {'on' if is_on else 'off'}", must=True):
        update(w.config.images, label, audit_only=is_on)
    return done


@step(0.7, lambda w: each(w.config.images), "images")
def audit_image(w, label):
    return _set_audit(w, label, True)


@step(6, lambda w: each(label for label, one in w.config.images.items() if one.audit_only), "images", True)
def enforce_image(w, label):
    return _set_audit(w, label, False)


def admitted(w):
    """Returns the members whose machines run, and of which only the boot may be refused."""
    return [name for name, host in w.config.hosts.items() if (machine := w.model.machine_of(name)) and
            machine.tpm == host.tpm and w.model.is_set_up(machine) and w.config.admits_tpm(host.tpm)]


@step(6, lambda w: each(name for name in admitted(w) if w.model.may_attest(w.model.machine_of(name)) is False
                        and len(w.config.hosts[name].approvals) < APPROVALS_MAX), "approvals", is_basic=True)
def approve(w, name):
    machine = w.model.machine_of(name)
    words, path = f"--json host approve {name}", f"{AUTHORITY}/attestation/hosts/{name}/approve"
    done = w.change(words, "POST", path, {})
    # A move to another image must be named.
    if not done and "--boot" in done.text and (review := w.look(f"{words} --dry-run")):
        boot = review.json[0]["boot"]
        done = w.change(f"{words} --boot {boot}", "POST", f"{path}?unusual=true", {"boot": boot})
    if done:
        label = stored_labels(w)[done.json["image"]]
        image = w.config.images[label]
        parts = sorted({machine.firmware, machine.kernel} - image.parts())
        update(w.config.hosts, name, approvals=w.config.hosts[name].approvals | {(label, *parts)})
    return done


@step(2, lambda w: [(host, name) for host, name in each(admitted(w), FAMILIES) if not versions(w, name) and
                    w.model.may_attest(w.model.machine_of(host)) is False], "images")
def approve_as_image(w, host, name):
    machine = w.model.machine_of(host)
    version = machine.kernel[1:]
    done = w.custos(f"host approve {host} --as-image {name} --image-version {version}")
    # A node that is cut off still refuses the host, and the command reports that as a failure.
    if done or (w.model.stale and f"{name}-{version}" in stored_labels(w).values()):
        w.config.images[f"{name}-{version}"] = Image(machine.kernel, machine.firmware)
    return done


@step(1, lambda w: each(name for name, host in w.config.hosts.items() if host.approvals), "approvals", True)
def withdraw_approvals(w, name):
    if done := w.custos(f"host approve {name} --withdraw", must=True):
        update(w.config.hosts, name, approvals=NOTHING)
    return done


@step(1.5, lambda w: each({family(label) for label in w.config.images}, admitted(w)), "images")
def share_firmware(w, name, host):
    firmware = w.model.machine_of(host).firmware
    if done := w.custos(f"image firmware {name} --from {host}"):
        for label in versions(w, name):
            image = w.config.images[label]
            update(w.config.images, label, firmware=image.firmware | ({firmware} - image.named()),
                   withdrawn=image.withdrawn - {firmware})
    return done


@step(0.5, lambda w: sorted({(family(label), firmware) for label, image in w.config.images.items()
                             for firmware in (image.firmware | image.named()) - image.withdrawn}), "images")
def withdraw_firmware(w, name, firmware):
    if done := w.custos(f"image firmware {name} --withdraw {FIRMWARE_IDS[firmware]}"):
        for label in versions(w, name):
            image = w.config.images[label]
            update(w.config.images, label, firmware=image.firmware - {firmware},
                   withdrawn=image.withdrawn | {firmware})
    return done


@step(0.5, lambda w: each(w.config.images, ("--after-days=30", "--off")), "images")
def retire_images(w, label, option):
    """The timer never deletes an image that a host needs, and no history lasts until it runs."""
    return w.custos(f"image retire {label} {option}", must=True)


@step(0.5, lambda w: each({family(label) for label in w.config.images}, RULES), "images")
def set_image_rule(w, name, rule):
    """No machine announces a boot or changes the lists of Secure Boot, so these rules admit nothing."""
    return w.custos("image " + RULES[rule].format(name))


@step(2, lambda w: each(w.running()))
def attest(w, machine):
    return w.on_host(machine, "attest")


@step(1, lambda w: each(w.config.members), "any")
def ask_to_attest(w, name):
    answer = w.change(f"host attest {name}", "POST", f"{FLEET}/{name}/attest")
    return answer or answer.code == 1  # The host has tried, and was refused.
