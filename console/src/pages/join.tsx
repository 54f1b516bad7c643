// A new member: the form, and then its steps. The address of the page names the new and the old member, and the leader
// gives the vote. So the user can close the page and go on later.
import { call, callWith } from "../api.ts";
import { asName, fromText, shellQuote } from "../bytes.ts";
import { here, refreshCluster, settings } from "../cluster.ts";
import { Field, FormDialog, useForm } from "../parts/form.tsx";
import { Command } from "../parts/small.tsx";
import { change } from "../route.ts";
import { t } from "../texts/texts.ts";
import type { ClusterReport, Member } from "../types.ts";
import { clientPort } from "./clientport.ts";
import { joining } from "./joining.ts";
import { adding, mayChange, nameOf, onceWell, remove } from "./members.ts";

const host = /(?<=:\/\/).*(?=:\d+$)/;

/** at returns the first URL with another host: a new member has the scheme and the port of the others. */
const at = (name: string, urls: string[] = []) => (urls[0] ?? "").replace(host, () => name);

const Remove = ({ m, r }: { m: Member; r: ClusterReport }) => (
  <button type="button" onClick={() => remove(m, r)}>
    {t.removeVerb(nameOf(m))}
  </button>
);

interface Added {
  ID: string;
  name?: string;
  peerURLs?: string[];
}

/** unstartedAt finds the member that a request without an answer has added. */
async function unstartedAt(url: string): Promise<Added | undefined> {
  const { members = [] } = await call<{ members?: Added[] }>("v3/cluster/member/list", { linearizable: true });
  return members.find((m) => !m.name && m.peerURLs?.includes(url));
}

export function AddMember({ r, old }: { r: ClusterReport; old?: Member }) {
  const close = () => (adding.value = undefined);
  const lost = r.members?.find((m) => m.id === old?.id && m.error);
  const form = useForm("add-member", { name: "", url: "" }, async ({ name, url }, unanswered) => {
    if (r.members?.some((m) => m.name === name)) throw new Error(t.nameTaken);
    const body = { peerURLs: [url], isLearner: true };
    const open = adding.value;
    const add = () =>
      callWith<{ member: Added }>("Grpc-Metadata-Cairn-Auto-Promote", "true", "v3/cluster/member/add", body);
    const earlier = unanswered.some((v) => v.url === url) ? await unstartedAt(url) : undefined;
    const member = earlier ?? (await onceWell(add, () => adding.value === open)).member;
    change({ id: BigInt(member.ID).toString(16), name: fromText(name), old: old?.id });
    close();
    document.getElementById("main")?.scrollTo(0, 0); // the steps are at the top
    refreshCluster();
  });
  const title = old ? t.replaceQ(nameOf(old)) : t.addMember;
  return (
    <FormDialog of={form} title={title} verb={t.addMember} stoppable onClose={close}>
      <p class="text">
        {t.addMemberText} {old && !old.error && t.replaceText}
      </p>
      {lost && (
        <p class="warning">
          {t.removeFirst(nameOf(lost))} <Remove m={lost} r={r} />
        </p>
      )}
      <Field of={form} name="name" label={t.name} pattern="[^=, ]+" required autofocus />
      <Field
        of={form}
        name="url"
        label={t.peerURL}
        type="url"
        class="mono"
        placeholder={at("10.0.0.4", here.value?.peer_urls)}
        required
      />
    </FormDialog>
  );
}

function startCommand(name: string, fresh: Member, members: Member[]): string {
  const own = host.exec(fresh.peer_urls?.[0] ?? "")?.[0] ?? "localhost";
  const listen = /^([\d.]+|\[.*\]|localhost)$/.test(own) ? own : "0.0.0.0"; // a member cannot listen on a name
  const all = members.flatMap((m) => (m.peer_urls ?? []).map((url) => `${m === fresh ? name : nameOf(m)}=${url}`));
  const scheme = here.value?.client_urls?.[0]?.startsWith("https:") ? "https" : "http";
  const port = clientPort(fresh, members);
  const options = {
    name,
    "initial-cluster-state": "existing",
    "initial-cluster": all.join(","),
    "initial-advertise-peer-urls": at(own, fresh.peer_urls),
    "listen-peer-urls": at(listen, fresh.peer_urls),
    "advertise-client-urls": `${scheme}://${own}:${port}`,
    "listen-client-urls": `${scheme}://${listen}:${port}`,
  };
  const lines = Object.entries(options).map(([option, value]) => `--${option} ${shellQuote(fromText(value))}`);
  return `cairn ${lines.join(" \\\n  ")}`;
}

/** ClusterAdd is for members that demand certificates. The command's port is the one before the peer port. */
function ClusterAdd({ name, url }: { name: string; url: string }) {
  const [, address, port] = /^https:\/\/(.*):(\d+)$/.exec(url) ?? [];
  if (!settings.certificates || !port) return null;
  const member = shellQuote(fromText(`${name}=${address}:${Number(port) - 1}`));
  return (
    <>
      {t.joinSecure} <Command text={`cairn cluster add DIR --member ${member}`} />
    </>
  );
}

const Done = () => <span class="quiet">✓ {t.done}</span>;

export function Joining({ r }: { r: ClusterReport }) {
  const params = joining();
  const members = r.members ?? [];
  const fresh = members.find((m) => m.id === params.id) ?? members.find((m) => !m.name && m.learner && r.root);
  if (!fresh) return null;
  // The cluster learns the name at the start. Until then, only the browser that has added the member knows it.
  const own = fresh.id === params.id ? params : {};
  const name = fresh.name || asName(own.name || fresh.id);
  const old = members.find((m) => m.id === own.old);
  return (
    <section class="joining" aria-label={t.joining(name)}>
      <h2>{t.joining(name)}</h2>
      <ol>
        <li>
          {t.joinAdded(name)} <Done />
        </li>
        <li>
          {t.joinStart} {fresh.name ? <Done /> : <Command text={startCommand(name, fresh, members)} />}
          {!fresh.name && !own.name && <p class="quiet">{t.joinNameUnknown(name)}</p>}
          {!fresh.name && <ClusterAdd name={name} url={fresh.peer_urls?.[0] ?? ""} />}
        </li>
        <li>
          {t.joinVotes} {!fresh.learner && <Done />}
        </li>
        {own.old && (
          <li>
            {t.joinLeaves} {old ? !fresh.learner && mayChange(r) && <Remove m={old} r={r} /> : <Done />}
            {old && !fresh.learner && !mayChange(r) && <strong>{t.joinRemoveYourself(nameOf(old))}</strong>}
          </li>
        )}
      </ol>
    </section>
  );
}
