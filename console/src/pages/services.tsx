// Services: the instances with their states, also those that have ended lately, and the marks that drain them.
import { type CallError, num } from "../api.ts";
import { type Bytes, fromBase64, reveal, toBase64 } from "../bytes.ts";
import { editing, mayReadAll, mayWrite } from "../cluster.ts";
import { deleteKey, getKey, noKey, putKey } from "../kv.ts";
import { useLoad } from "../load.ts";
import { ask, tell } from "../parts/dialog.tsx";
import { Scroll } from "../parts/scroll.tsx";
import { Empty, explain, Load } from "../parts/small.tsx";
import { type Joined, join, type Row, recordOf, recordsOf, rowsOf } from "../programs/instances.ts";
import { Act, historyOf, Moment, Summary, Unknown } from "../programs/parts.tsx";
import { causeOf, pt, wordFor } from "../programs/texts.ts";
import { askView, type Instance, type Service, type View } from "../programs/view.ts";
import { route } from "../route.ts";
import { t } from "../texts/texts.ts";
import type { Group, Participant } from "../types.ts";
import { askGroups, every, GroupName, LeaseId, prefixOf, Remarks, shownOf, TimeLeft } from "./groups.tsx";
import { Below } from "./live.tsx";

const drainSuffix = "/drained"; // as in package registry
const mostServices = 50;
const mostRows = 200; // of the service that the prefix names
const columns = 9;

async function askServices(prefix: Bytes, signal: AbortSignal) {
  // The view takes only names of services, and the prefix may end within an address.
  const request = { prefix: toBase64(prefix.slice(0, prefix.lastIndexOf("/") + 1)), only: "services" };
  const [page, view] = await Promise.all([
    askGroups("services", prefix, signal),
    askView(request, signal).catch((e: CallError): View => ({ unknown: explain(e), now: 0 })),
  ]);
  return { view, services: join(page.groups ?? [], view.report, prefix), more: page.more };
}

export function Services() {
  const prefix = route.value.params.p ?? "";
  const found = useLoad((signal) => askServices(prefix, signal), [prefix], every);
  return (
    <>
      <header class="bar">
        <Below />
      </header>
      <Load from={found}>
        {({ view, services, more }) => (
          <>
            {!view.report && <Unknown what="services" view={view} />}
            {view.restricted && <p class="quiet">{pt.restrictedStates}</p>}
            {(services.length > 0 || more || view.more) && (
              <Summary
                total={pt.services(services.length)}
                troubled={services.filter((s) => s.troubled).length}
                notShown={services.length - mostServices}
                more={view.more || (more && services.length <= mostServices)}
              />
            )}
            {services.length > 0 && <Table services={services.slice(0, mostServices)} changed={found.refresh} />}
            {services.length === 0 && view.report && !more && !view.more && (
              <Empty>{view.restricted ? pt.noneReadable : pt.noServices}</Empty>
            )}
          </>
        )}
      </Load>
    </>
  );
}

const Table = ({ services, changed }: { services: Joined[]; changed: () => void }) => (
  <Scroll label={t.pages.services}>
    <table class="groups">
      <thead>
        <tr>
          <th>{t.name}</th>
          <th>{t.address}</th>
          <th>{t.state}</th>
          <th>{pt.machine}</th>
          <th title={pt.settingsHint}>{pt.settings}</th>
          <th>
            {pt.metadata} · {pt.layout}
          </th>
          <th class="n">{t.left}</th>
          <th>
            {t.lease} · {t.owner}
          </th>
          <td />
        </tr>
      </thead>
      {services.map((one) => (
        <tbody key={one.group.name}>
          <Rows of={one} changed={changed} />
        </tbody>
      ))}
    </table>
  </Scroll>
);

/** isLast asks for the whole service: the filter of the page may hide other instances, and so may a permission. */
async function isLast(group: Group, instance: Participant): Promise<boolean> {
  const { groups = [] } = await askGroups("services", prefixOf(group));
  const { participants = [], drained = [], count } = groups.find((g) => g.name === group.name) ?? {};
  const serves = (p: Participant) => p.key !== instance.key && !drained.some((mark) => mark.value === p.value);
  return mayReadAll(prefixOf(group)) && participants.length === num(count) && !participants.some(serves);
}

const markOf = (instance: Participant) => fromBase64(instance.key) + drainSuffix;

async function drain(group: Group, instance: Participant): Promise<void> {
  const last = await isLast(group, instance);
  const text = (
    <>
      <p>{pt.drainText}</p>
      {last && <p class="bad">{pt.lastInstance}</p>}
    </>
  );
  if (!(await ask(pt.drainQ(reveal(instance.value ?? "")), text, pt.drain, last))) return;
  await putKey(noKey(markOf(instance)), ""); // a mark that exists is as good
  tell(t.done);
}

async function restore(mark: Participant): Promise<void> {
  if (!(await ask(pt.restoreInstanceQ(reveal(mark.value ?? "")), pt.restoreInstanceText, pt.restoreInstance))) return;
  const outcome = await deleteKey(await getKey(fromBase64(mark.key)));
  if (outcome.now?.modified) tell(t.changedMeanwhile, undefined, true);
  else tell(t.done);
}

function Rows({ of, changed }: { of: Joined; changed: () => void }) {
  const { group, service } = of;
  const { rows, total } = rowsOf(of, route.value.params.p ?? "");
  const shown = shownOf(group, rows, mostRows);
  const button = (name: string, key: Bytes, run: () => Promise<void>) =>
    editing.value && mayWrite(key) && <Act name={name} run={run} then={changed} />;
  const action = ({ listing, mark }: Row) =>
    mark
      ? button(pt.restoreInstance, fromBase64(mark.key), () => restore(mark))
      : listing?.drainable && button(pt.drain, markOf(listing), () => drain(group, listing));
  return (
    <>
      {service && of.troubled && (
        <tr>
          <td>
            <GroupName of={group} />
          </td>
          <Problems of={service} />
        </tr>
      )}
      {shown.map((row, i) => (
        <tr key={row.listing?.key ?? row.address}>
          <td>{i === 0 && !of.troubled && <GroupName of={group} />}</td>
          <td class={row.listing || row.instance?.listed ? "mono" : "mono quiet"}>
            {(row.listing?.addresses ?? [row.address]).map((address, j) => (
              <div key={j}>{reveal(address)}</div>
            ))}
          </td>
          <td class="how">
            {service && row.instance && <State of={row.instance} service={service} />}
            {row.listing && !row.instance && <span class="quiet">{t.notKnown}</span>}
            {row.mark && <div class="warn">{remarkOn(row)}</div>}
          </td>
          <td class="cut">{row.instance?.machine && reveal(row.instance.machine)}</td>
          <td class="word">{row.instance && <Settings of={row.instance} />}</td>
          <td class="metadata">{row.listing && <Metadata of={row.listing} />}</td>
          {row.listing ? <TimeLeft of={row.listing} /> : <td />}
          <td>
            {row.listing && <LeaseId of={row.listing} />}
            {row.listing?.owner && <div class="quiet">{reveal(row.listing.owner)}</div>}
          </td>
          <td class="word">{action(row)}</td>
        </tr>
      ))}
      <Remarks of={group} rest={total - shown.length} columns={columns} other="locks" />
    </>
  );
}

const Problems = ({ of: { lost, listed, halt } }: { of: Service }) => (
  <td colSpan={columns - 1} class="bad problems">
    {lost > 0 && <p>{pt.lostOf(lost, listed)}</p>}
    {halt && (
      <>
        <p>{pt.halted(String(halt.revision), reveal(halt.instance), reveal(halt.machine))}</p>
        <p>{causeOf(halt.cause)}</p>
        <p class="quiet">{pt.haltAdvice}</p>
      </>
    )}
  </td>
);

function State({ of, service }: { of: Instance; service: Service }) {
  const name = wordFor(of.state, pt.states) ?? reveal(of.state);
  if (of.state === "registered") return <>{name}</>;
  if (of.state === "healthy") return <span class="good">{name}</span>;
  return (
    <>
      <strong class={of.lost ? "bad" : undefined}>{of.lost ? `${name} · ${pt.lost}` : name}</strong>
      {of.cause && <div>{causeOf(of.cause)}</div>}
      {of.since && (
        <div class="quiet">
          {of.state !== "ended" && pt.since} <Moment at={of.since} />
        </div>
      )}
      <div>
        <a href={historyOf(recordOf(service, of), recordsOf(service))}>{t.history}</a>
      </div>
    </>
  );
}

/** remarkOn says what a drain mark has done. Only the call Services knows of a drained instance without a record. */
function remarkOn({ instance, listing, mark }: Row): string {
  if (listing || instance?.listed) return pt.stillRegistered;
  if (instance) return instance.state === "drained" ? "" : pt.hasMark;
  return mark?.drainable ? pt.drained : pt.noSuchInstance;
}

const Settings = ({ of }: { of: Instance }) => (
  <>
    {of.settings_revision}
    {of.wanted_revision && <div class="warn">{pt.newest(String(of.wanted_revision))}</div>}
    {of.step && <div class="quiet">{wordFor(of.step, pt.steps) ?? reveal(of.step)}</div>}
  </>
);

const Metadata = ({ of: { metadata = {}, layout } }: { of: Participant }) => (
  <>
    {Object.keys(metadata)
      .sort()
      .map((name) => (
        <span key={name} class="chip">
          {reveal(`${name}=${metadata[name]}`)}
        </span>
      ))}
    <span class="quiet">{layout}</span>
  </>
);
