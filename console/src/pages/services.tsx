// Services: the instances that frameworks have registered, and those that an operator has drained.
import { fromBase64, reveal } from "../bytes.ts";
import { editing } from "../cluster.ts";
import { deleteKey, getKey, noKey, putKey } from "../kv.ts";
import { ask, tell, tellError } from "../parts/dialog.tsx";
import { t } from "../texts/texts.ts";
import type { Group, Participant } from "../types.ts";
import { GroupName, GroupTable, LeaseId, Remarks, shownOf, TimeLeft, useGroups } from "./groups.tsx";

const drainSuffix = "/drained"; // as in package registry

export function Services() {
  const head = (
    <>
      <th>{t.name}</th>
      <th>{t.address}</th>
      <th>{t.metadata}</th>
      <th>{t.layout}</th>
      <th class="n">{t.left}</th>
      <th>
        {t.lease} · {t.owner}
      </th>
      <td />
    </>
  );
  const found = useGroups("services");
  const rows = (g: Group) => <Rows group={g} changed={found.refresh} />;
  return <GroupTable from={found} label={t.pages.services} none={t.noServices} head={head} rows={rows} />;
}

async function drain(group: Group, instance: Participant): Promise<void> {
  const last = group.count === "1";
  const text = (
    <>
      <p>{t.drainText}</p>
      {last && <p class="bad">{t.lastInstance}</p>}
    </>
  );
  if (!(await ask(t.drainQ(reveal(instance.value ?? "")), text, t.drain, last))) return;
  await putKey(noKey(fromBase64(instance.key) + drainSuffix), ""); // a mark that exists is as good
  tell(t.done);
}

async function restore(mark: Participant): Promise<void> {
  if (!(await ask(t.restoreInstanceQ(reveal(mark.value ?? "")), t.restoreInstanceText, t.restoreInstance))) return;
  const outcome = await deleteKey(await getKey(fromBase64(mark.key)));
  if (outcome.now?.modified) tell(t.changedMeanwhile, undefined, true);
  else tell(t.done);
}

function Rows({ group, changed }: { group: Group; changed: () => void }) {
  const instances = shownOf(group);
  const marks = group.drained ?? [];
  const isMarked = (p: Participant) => marks.some((mark) => mark.value === p.value);
  const button = (name: string, run: () => Promise<void>) =>
    editing.value && (
      <button type="button" class="link" onClick={() => run().catch(tellError).then(changed)}>
        {name}
      </button>
    );
  return (
    <>
      {instances.map((p, i) => (
        <tr key={p.key}>
          <td>{i === 0 && <GroupName of={group} />}</td>
          <td class="mono">
            {(p.addresses ?? []).map((address, j) => (
              <div key={j}>{reveal(address)}</div>
            ))}
          </td>
          <Metadata of={p.metadata ?? {}} />
          <td class="layout">{p.layout}</td>
          <TimeLeft of={p} />
          <td>
            <LeaseId of={p} />
            {p.owner && <div class="quiet">{reveal(p.owner)}</div>}
          </td>
          <td>{p.drainable && !isMarked(p) && button(t.drain, () => drain(group, p))}</td>
        </tr>
      ))}
      {marks.map((mark, i) => (
        <tr key={mark.key}>
          <td>{i + instances.length === 0 && <GroupName of={group} />}</td>
          <td class="mono quiet">{reveal(mark.value ?? "")}</td>
          <td class="warn" colSpan={4}>
            {group.participants?.some((p) => p.value === mark.value) ? t.stillRegistered : t.drained}
          </td>
          <td>{button(t.restoreInstance, () => restore(mark))}</td>
        </tr>
      ))}
      <Remarks of={group} columns={7} other="locks" />
    </>
  );
}

const Metadata = ({ of }: { of: Record<string, string> }) => (
  <td class="metadata">
    {Object.keys(of)
      .sort()
      .map((name) => (
        <span key={name} class="chip">
          {reveal(`${name}=${of[name]}`)}
        </span>
      ))}
  </td>
);
