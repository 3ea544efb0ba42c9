import type { VNode } from "preact";
import { call } from "../api/client";
import { groupsPath, imagesPath } from "../api/paths";
import type { Access, HostGroup } from "../api/types";
import { ownerText } from "../logic/keys";
import { ruleTexts } from "../logic/rules";
import { names } from "../logic/words";
import { useReading } from "../state/reading";
import { useSite } from "../state/site";
import { Action } from "../ui/action";
import { Choice, Choices, Field, textIn, textsIn } from "../ui/fields";
import { HostPicker } from "../ui/host-picker";
import { previewImpact } from "../ui/impact";
import { Card, Facts, Shown } from "../ui/layout";
import { MANAGE, type ProviderAt } from "./provider-connection";

/** The dialog keeps all other claims as they are. */
const CLAIMS = [
  { claim: "secure_boot", label: "Secure Boot", options: { "": "On or off", true: "On" } },
  { claim: "software", label: "Software", options: { "": "Any", packaged: "Only packaged" } },
  {
    claim: "phase",
    label: "Keys open",
    options: { "": "At any time", initramfs: "In the initramfs", system: "After it" },
  },
];

function accessIn(form: FormData, before: Access): Access {
  const claims = { ...before.claims };
  for (const { claim } of CLAIMS) {
    claims[claim] = names(textIn(form, claim));
    if (claims[claim].length === 0) delete claims[claim];
  }
  return {
    ...before,
    images: textsIn(form, "images"),
    hosts: textsIn(form, "hosts"),
    host_groups: textsIn(form, "host_groups"),
    host_patterns: names(textIn(form, "host_patterns")),
    machines: names(textIn(form, "machines")),
    claims,
  };
}

export function Rules({ name, path, provider }: ProviderAt): VNode {
  const { authority } = useSite();
  const { access, owners } = provider.custos;
  const texts = ruleTexts(access);
  const owner = owners?.new_keys ?? "shared";
  async function preview(form: FormData): Promise<VNode> {
    const after = accessIn(form, access);
    const impact = await previewImpact(authority, { kind: "key-providers", name, object: { access: after } });
    return (
      <>
        {Object.keys(ruleTexts(after)).length === 0 && (
          <p class="notice warning">Without a rule, every attested host may use {name}.</p>
        )}
        {impact}
      </>
    );
  }
  return (
    <Card
      title="Who may use it"
      actions={
        <Action
          label="Set rules"
          title={`Who may use ${name}?`}
          needs={MANAGE}
          preview={preview}
          run={(form) => call("PATCH", path, { custos: { access: accessIn(form, access) } })}
          done="Saved who may use the provider."
        >
          <RuleFields access={access} />
        </Action>
      }
    >
      {Object.keys(texts).length > 0 ? <Facts of={texts} /> : <p>Every attested host.</p>}
      <small>A new key opens for {owner === "host" ? "the host that made it" : ownerText(owner)}.</small>
    </Card>
  );
}

function RuleFields({ access }: { access: Access }): VNode {
  const { authority, may } = useSite();
  const seesImages = may("TrustedAdmin.RetrieveHostMetadata");
  const images = useReading<{ name: string; version_of?: string }[]>(seesImages && imagesPath(authority));
  const groups = useReading<HostGroup[]>(groupsPath(authority));
  // The chosen boxes are in the form from the start, so that no rule is lost if a list never arrives.
  const imageNames = images.value?.flatMap((one) => [one.version_of ?? one.name, one.name]) ?? access.images;
  const groupNames = groups.value?.map((one) => one.name) ?? access.host_groups;
  const error = images.error ?? groups.error;
  return (
    <>
      <p class="muted">
        A host must have booted a chosen image, and must be chosen by name, group or pattern. If you choose no
        image, any will do, and the same holds for hosts.
      </p>
      {error && <Shown of={{ error }}>{() => null}</Shown>}
      <Choices
        name="images"
        label="Images"
        all={[...new Set(imageNames)]}
        chosen={access.images}
        empty="There is none yet."
      />
      <HostPicker name="hosts" label="Hosts" chosen={access.hosts} />
      <Choices
        name="host_groups"
        label="Host groups"
        all={groupNames ?? []}
        chosen={access.host_groups}
        empty="There is none yet. You can create one under Key providers."
      />
      <div class="filters">
        <Field
          name="host_patterns"
          label="Host patterns"
          initial={access.host_patterns?.join(", ")}
          hint="For example web-*"
          optional
        />
        <Field
          name="machines"
          label="Virtual machines"
          initial={access.machines?.join(", ")}
          hint="Only their keys are released."
          optional
        />
      </div>
      <div class="filters">
        {CLAIMS.map(({ claim, label, options }) => (
          <Choice
            key={claim}
            name={claim}
            label={label}
            value={access.claims?.[claim]?.join(",") ?? ""}
            options={Object.entries(options)}
          />
        ))}
      </div>
    </>
  );
}
