// Services: the instances with their states, also those that have ended lately, and the marks that drain them.
import { type Bytes, fromText, reveal } from "../bytes.ts";
import { editing, mayReadAll, mayWrite, rights } from "../cluster.ts";
import { useLoad } from "../load.ts";
import { None } from "../parts/none.tsx";
import { Scroll } from "../parts/scroll.tsx";
import { Load } from "../parts/small.tsx";
import { Halted } from "../programs/halt.tsx";
import { Act, historyOf, Moment, Summary } from "../programs/parts.tsx";
import * as actions from "../programs/serviceactions.tsx";
import { pt, whyOf, wordFor } from "../programs/texts.ts";
import { askServices, byRank, type Instance, type Listing, type Service, type ServicesView } from "../programs/view.ts";
import { address, route } from "../route.ts";
import { t } from "../texts/texts.ts";
import { every, GroupName, LeaseId, Name, Remarks, shownOf, TimeLeft } from "./groups.tsx";
import { Below } from "./live.tsx";

const mostServices = 50;
const mostRows = 200; // of the service that the prefix names
const mostSimilar = 10;
const columns = 9;

export function Services() {
  const prefix = route.value.params.p ?? "";
  const found = useLoad((signal) => askServices(prefix, signal), [prefix], every);
  return (
    <>
      <header class="bar">
        <Below />
      </header>
      <Load from={found}>{(view) => <List view={view} prefix={prefix} changed={found.refresh} />}</Load>
    </>
  );
}

function List({ view, prefix, changed }: { view: ServicesView; prefix: Bytes; changed: () => void }) {
  const { troubled, more, doubt } = view;
  const services = byRank(view.services, (s) => (troubled.has(s.name) ? 0 : 1));
  const below = [prefix, actions.recordRoot + prefix];
  const restricted = !!rights.value && !below.every(mayReadAll);
  if (services.length === 0 && !more && !doubt) {
    return (
      <>
        <None below={below}>{pt.noServices}</None>
        {prefix && <Similar typed={prefix} />}
      </>
    );
  }
  return (
    <>
      {doubt && (
        <p class="warning" role="status">
          {wordFor(doubt, pt.doubts) ?? doubt}
        </p>
      )}
      {restricted && <p class="quiet">{pt.restrictedStates}</p>}
      {(services.length > 0 || more) && (
        <Summary
          total={pt.services(services.length)}
          troubled={troubled.size}
          notShown={services.length - mostServices}
          more={more && services.length <= mostServices}
        />
      )}
      {services.length > 0 && (
        <Table services={services.slice(0, mostServices)} troubled={troubled} changed={changed} />
      )}
    </>
  );
}

/** Similar finds the name that --service got: most layouts put their root before it. */
function Similar({ typed }: { typed: Bytes }) {
  const all = useLoad((signal) => askServices("", signal), []).data?.services ?? [];
  const names = all.map((s) => fromText(`${s.name}/`)).filter((name) => name.includes(`/${typed}`));
  if (names.length === 0) return null;
  return (
    <>
      <p>{pt.similarServices}</p>
      {names.slice(0, mostSimilar).map((p) => (
        <p key={p}>
          <Name name={p.slice(0, -1)} to={address("services", { p })} />
        </p>
      ))}
    </>
  );
}

interface TableProps {
  services: Service[];
  troubled: Set<string>;
  changed: () => void;
}

const Table = ({ services, troubled, changed }: TableProps) => (
  <Scroll label={t.pages.services}>
    <table class="groups">
      <thead>
        <tr>
          <th>{t.name}</th>
          <th>{t.address}</th>
          <th>{t.state}</th>
          <td />
          <th>{pt.machine}</th>
          <th title={pt.settingsHint}>{pt.settings}</th>
          <th>
            {pt.metadata} · {pt.layout}
          </th>
          <th class="n">{t.left}</th>
          <th>
            {t.lease} · {t.owner}
          </th>
        </tr>
      </thead>
      {services.map((service) => (
        <tbody key={service.name}>
          <Rows service={service} troubled={troubled.has(service.name)} changed={changed} />
        </tbody>
      ))}
    </table>
  </Scroll>
);

/** Row is an instance, or a mark that fits none. */
interface Row {
  address: string;
  instance?: Instance;
  mark?: string;
}

/** rankOf puts first what a person must see, because the page cuts a long service. */
function rankOf({ instance, mark }: Row): number {
  if (instance?.lost) return 0;
  if (mark) return 1;
  if (instance?.state === "healthy" || instance?.state === "registered") return 3;
  return instance?.state === "ended" ? 4 : 2; // a deploy leaves many that have ended
}

function rowsOf({ instances, marks = [] }: Service): Row[] {
  const fitting = new Set(instances.map((i) => i.mark));
  return byRank<Row>(
    [
      ...instances.map((instance) => ({ address: instance.address, instance, mark: instance.mark })),
      ...marks.filter((m) => !fitting.has(m.key)).map((m) => ({ address: m.address, mark: m.key })),
    ],
    rankOf,
  );
}

function Rows({ service, troubled, changed }: { service: Service; troubled: boolean; changed: () => void }) {
  const name = fromText(service.name);
  const rows = rowsOf(service);
  const shown = shownOf(name, rows, mostRows);
  const rest = rows.length + (service.omitted ?? 0) - shown.length;
  return (
    <>
      {troubled && (
        <tr>
          <td>
            <GroupName name={name} />
          </td>
          <td colSpan={columns - 1} class="bad problems">
            {service.lost > 0 && <p>{pt.lostOf(service.lost, service.listed)}</p>}
            {service.halt && <Halted service={service} halt={service.halt} changed={changed} />}
          </td>
        </tr>
      )}
      {shown.map((row, i) => {
        const { instance } = row;
        const listing = instance?.listing;
        return (
          <tr key={row.address}>
            <td>{i === 0 && !troubled && <GroupName name={name} />}</td>
            <td class={instance?.listed ? "mono" : "mono quiet"}>
              {(listing?.addresses ?? [row.address]).map((address, j) => (
                <div key={j}>{reveal(address)}</div>
              ))}
            </td>
            <td class="how">
              {instance && <State of={instance} service={service} />}
              {row.mark && <div class="warn">{remarkOn(instance)}</div>}
            </td>
            <td class="actions">{editing.value && <Actions service={service} row={row} changed={changed} />}</td>
            <td class="machine">{instance?.machine && reveal(instance.machine)}</td>
            <td class="word">{instance && <Settings of={instance} />}</td>
            <td class="metadata">{listing && <Metadata of={listing} />}</td>
            {listing ? <TimeLeft of={listing} /> : <td />}
            <td>
              {listing && <LeaseId of={listing} />}
              {listing?.owner && <div class="quiet">{reveal(listing.owner)}</div>}
            </td>
          </tr>
        );
      })}
      <Remarks name={name} ambiguous={service.ambiguous} rest={rest} columns={columns} other="locks" />
    </>
  );
}

const isOver = ({ state }: Instance) => state === "vanished" || state === "ended";

function Actions({ service, row, changed }: { service: Service; row: Row; changed: () => void }) {
  const button = (name: string, key: Bytes, run: () => Promise<void>) =>
    mayWrite(key) ? <Act name={name} run={run} then={changed} /> : null;
  const { instance, address } = row;
  if (row.mark) {
    const mark = fromText(row.mark);
    return button(pt.restoreInstance, mark, () => actions.restore(address, mark));
  }
  if (instance?.lost && isOver(instance)) {
    return button(pt.remove, actions.recordOf(service, instance), () => actions.removeInstance(service, instance));
  }
  if (!instance?.drainable) return null;
  return button(pt.drain, actions.markOf(service, instance), () => actions.drain(service, instance));
}

function State({ of, service }: { of: Instance; service: Service }) {
  const name = wordFor(of.state, pt.states) ?? reveal(of.state);
  if (of.state === "registered") {
    // It may have a record that this user cannot see.
    return mayReadAll(actions.recordsOf(service)) ? <span>{name}</span> : <span class="quiet">{t.notKnown}</span>;
  }
  // After a crash, it counts as lost until it has passed some checks.
  if (of.state === "healthy" && !of.lost) return <span class="good">{name}</span>;
  const why = whyOf(of);
  // The history of this key tells how the instance has ended.
  const key = (of.state === "vanished" ? actions.aliveKeyOf : actions.recordOf)(service, of);
  const hasRecord = of.state !== "drained" || of.machine;
  return (
    <>
      <strong class={of.lost ? "bad" : undefined}>{of.lost ? `${name} · ${pt.lost}` : name}</strong>
      {why && <div>{why}</div>}
      {of.since && (
        <div class="quiet">
          {of.state !== "ended" && pt.since} <Moment at={of.since} />
        </div>
      )}
      {hasRecord && (
        <div>
          <a href={historyOf(key, actions.recordsOf(service))}>{t.history}</a>
        </div>
      )}
    </>
  );
}

/** remarkOn says what a drain mark has done. */
function remarkOn(instance?: Instance): string {
  if (!instance) return pt.noSuchInstance;
  if (instance.listed) return pt.stillRegistered;
  return instance.state === "drained" ? "" : pt.hasMark;
}

const Settings = ({ of }: { of: Instance }) => (
  <>
    {of.settings_revision}
    {of.wanted_revision && <div class="warn">{pt.newest(String(of.wanted_revision))}</div>}
    {of.step && <div class="quiet">{wordFor(of.step, pt.steps) ?? reveal(of.step)}</div>}
  </>
);

const Metadata = ({ of: { metadata = {}, layout } }: { of: Listing }) => (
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
