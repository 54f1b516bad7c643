// A new member: the form, and then its steps. The address of the page names the new and the old member, and the leader
// gives the vote. So the user can close the page and go on later.
import { useState } from "preact/hooks";
import { callWith } from "../api.ts";
import { asName, fromText, shellQuote } from "../bytes.ts";
import { here, refreshCluster, settings } from "../cluster.ts";
import { Dialog } from "../parts/dialog.tsx";
import { Command } from "../parts/small.tsx";
import { change, route } from "../route.ts";
import { t } from "../texts/texts.ts";
import type { ClusterReport, Member } from "../types.ts";
import { adding, mayChange, nameOf, onceWell, remove } from "./members.ts";

const host = /(?<=:\/\/).*(?=:\d+$)/;

/** at returns the first URL with another host: a new member has the scheme and the port of the others. */
const at = (name: string, urls: string[] = []) => (urls[0] ?? "").replace(host, () => name);

const Remove = ({ m, r }: { m: Member; r: ClusterReport }) => (
  <button type="button" onClick={() => remove(m, r)}>
    {t.removeVerb(nameOf(m))}
  </button>
);

export function AddMember({ r, old }: { r: ClusterReport; old?: Member }) {
  const [error, setError] = useState("");
  const [busy, setBusy] = useState(false);
  const close = () => (adding.value = undefined);
  const lost = r.members?.find((m) => m.id === old?.id && m.error);
  const submit = async (e: SubmitEvent) => {
    e.preventDefault();
    const form = new FormData(e.currentTarget as HTMLFormElement);
    const name = String(form.get("name"));
    if (r.members?.some((m) => m.name === name)) return setError(t.nameTaken);
    const body = { peerURLs: [form.get("url")], isLearner: true };
    const open = adding.value;
    setError("");
    setBusy(true);
    try {
      const { member } = await onceWell<{ member: { ID: string } }>(
        () => callWith("Grpc-Metadata-Cairn-Auto-Promote", "true", "v3/cluster/member/add", body),
        () => adding.value === open,
      );
      change({ id: BigInt(member.ID).toString(16), name: fromText(name), old: old?.id });
      close();
      document.getElementById("main")?.scrollTo(0, 0); // the steps are at the top
      refreshCluster();
    } catch (e) {
      setError((e as Error).message);
    }
    setBusy(false);
  };
  return (
    <Dialog title={old ? t.replaceQ(nameOf(old)) : t.addMember} changes onClose={close}>
      <p class="text">
        {t.addMemberText} {old && !old.error && t.replaceText}
      </p>
      {lost && (
        <p class="warning">
          {t.removeFirst(nameOf(lost))} <Remove m={lost} r={r} />
        </p>
      )}
      <form onSubmit={submit}>
        <label>
          {t.name}
          <input name="name" pattern="[^=, ]+" autocomplete="off" required autofocus />
        </label>
        <label>
          {t.peerURL}
          <input name="url" type="url" class="mono" placeholder={at("10.0.0.4", here.value?.peer_urls)} required />
        </label>
        {error && (
          <p class="bad" role="alert">
            {error}
          </p>
        )}
        <footer>
          <button type="button" onClick={close}>
            {t.cancel}
          </button>
          <button type="submit" class="main" disabled={busy}>
            {t.addMember}
          </button>
        </footer>
      </form>
    </Dialog>
  );
}

function startCommand(name: string, fresh: Member, members: Member[]): string {
  const own = host.exec(fresh.peer_urls?.[0] ?? "")?.[0] ?? "localhost";
  const listen = /^([\d.]+|\[.*\]|localhost)$/.test(own) ? own : "0.0.0.0"; // a member cannot listen on a name
  const all = members.flatMap((m) => (m.peer_urls ?? []).map((url) => `${m === fresh ? name : nameOf(m)}=${url}`));
  const options = {
    name,
    "initial-cluster-state": "existing",
    "initial-cluster": all.join(","),
    "initial-advertise-peer-urls": at(own, fresh.peer_urls),
    "listen-peer-urls": at(listen, fresh.peer_urls),
    "advertise-client-urls": at(own, here.value?.client_urls),
    "listen-client-urls": at(listen, here.value?.client_urls),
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
  const { params } = route.value;
  const members = r.members ?? [];
  const fresh = members.find((m) => m.id === params.id);
  if (!fresh) return null;
  const name = fresh.name || asName(params.name ?? fresh.id);
  const old = members.find((m) => m.id === params.old);
  return (
    <section class="joining" aria-label={t.joining(name)}>
      <h2>{t.joining(name)}</h2>
      <ol>
        <li>
          {t.joinAdded(name)} <Done />
        </li>
        <li>
          {t.joinStart} {fresh.name ? <Done /> : <Command text={startCommand(name, fresh, members)} />}
          {!fresh.name && <ClusterAdd name={name} url={fresh.peer_urls?.[0] ?? ""} />}
        </li>
        <li>
          {t.joinVotes} {!fresh.learner && <Done />}
        </li>
        {params.old && (
          <li>
            {t.joinLeaves} {old ? !fresh.learner && mayChange(r) && <Remove m={old} r={r} /> : <Done />}
          </li>
        )}
      </ol>
    </section>
  );
}
