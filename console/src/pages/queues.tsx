// Queues: the counts of each one, and the tasks of the one that the address names.
import { asName, type Bytes, fromText, reveal, show, toBase64 } from "../bytes.ts";
import { count } from "../format.ts";
import { useLoad } from "../load.ts";
import { MayLack, None } from "../parts/none.tsx";
import { Scroll } from "../parts/scroll.tsx";
import { Empty, folder, Load } from "../parts/small.tsx";
import { Act, ageOf, Moment, Summary, Unknown } from "../programs/parts.tsx";
import {
  contentsOf,
  keyOf,
  mayPause,
  mayRemove,
  mayRetry,
  pause,
  remove,
  resume,
  retry,
  textOf,
} from "../programs/queueactions.ts";
import { causeOf, pt } from "../programs/texts.ts";
import { askView, byRank, type Queue, type Task, troubledIn, type View } from "../programs/view.ts";
import { address, route } from "../route.ts";
import { t } from "../texts/texts.ts";
import { every, Name } from "./groups.tsx";
import { Below } from "./live.tsx";

const mostQueues = 200;
const stateOrder = ["failed", "paused", "taken", "waiting"];

interface Props {
  view: View;
  changed: () => void;
}

// The key drops the last answer at once. The tasks of one queue must not stand below the name of another one.
export const Queues = () => <Page key={route.value.params.name} name={route.value.params.name} />;

function Page({ name }: { name?: Bytes }) {
  const prefix = route.value.params.p ?? "";
  const request = name ? { queue: toBase64(name), texts: true } : { prefix: toBase64(prefix), only: "queues" };
  const found = useLoad((signal) => askView(request, signal), [prefix], every);
  const changed = found.refresh;
  return (
    <>
      <header class="bar">{name ? <a href={address("queues", { p: prefix })}>← {pt.allQueues}</a> : <Below />}</header>
      <Load from={found}>
        {(view) => {
          if (!view.report) return <Unknown what="queues" view={view} />;
          return name ? <One name={name} view={view} changed={changed} /> : <List view={view} changed={changed} />;
        }}
      </Load>
    </>
  );
}

function List({ view, changed }: Props) {
  const troubled = troubledIn(view.report);
  const queues = byRank(view.report?.queues ?? [], (q) => (troubled.has(q.name) ? 0 : q.paused ? 1 : 2));
  if (queues.length === 0) {
    return (
      <None hidden={view.restricted} cut={view.more}>
        {pt.noQueues}
      </None>
    );
  }
  return (
    <>
      <MayLack hidden={view.restricted} />
      <Summary
        total={pt.queues(queues.length)}
        troubled={troubled.size}
        notShown={queues.length - mostQueues}
        more={view.more}
      />
      <Counts queues={queues.slice(0, mostQueues)} view={view} changed={changed} />
    </>
  );
}

const Counts = ({ queues, view, changed }: Props & { queues: Queue[] }) => (
  <Scroll label={t.pages.queues}>
    <table>
      <thead>
        <tr>
          <th>{t.name}</th>
          <th>{t.state}</th>
          <th class="n">{pt.taskStates.waiting}</th>
          <th class="n">{pt.taskStates.taken}</th>
          <th class="n">{pt.taskStates.paused}</th>
          <th class="n">{pt.taskStates.failed}</th>
          <th class="n">{pt.oldest}</th>
          <td />
        </tr>
      </thead>
      <tbody>
        {queues.map((queue) => (
          <QueueRow key={queue.name} queue={queue} view={view} changed={changed} />
        ))}
      </tbody>
    </table>
  </Scroll>
);

function QueueRow({ queue, view, changed }: Props & { queue: Queue }) {
  const name = fromText(queue.name);
  const problems = view.report?.problems?.filter((p) => p.name === queue.name) ?? [];
  const isPartial = view.partial_queues?.includes(queue.name);
  const figure = (n: number) => `${isPartial ? "≥ " : ""}${count(n)}`;
  return (
    <tr>
      <td>
        <Name name={name} to={address("queues", { p: route.value.params.p, name })} />
      </td>
      <td class="how">
        {problems.map((p) => (
          <strong key={p.kind} class="bad">
            {p.kind === "tasks_old" ? pt.oldTasks(figure(p.count)) : pt.hasAside}
          </strong>
        ))}
        {queue.paused && <strong class="warn">{pt.paused}</strong>}
        {queue.paused_since && (
          <div class="quiet">
            {pt.pausedSince} <Moment at={queue.paused_since} />
          </div>
        )}
        {problems.length === 0 && !queue.paused && <span class="good">{pt.fine}</span>}
        {isPartial && <div class="quiet">{pt.partial}</div>}
      </td>
      <td class="n">{figure(queue.waiting)}</td>
      <td class="n">{figure(queue.taken)}</td>
      <td class="n">{figure(queue.backoff)}</td>
      <td class={queue.failed > 0 ? "n bad" : "n"}>{figure(queue.failed)}</td>
      <td class="n">{queue.oldest && ageOf(queue.oldest, view.now)}</td>
      <td class="actions pinned">
        {mayPause(name) && (
          <Act
            name={queue.paused ? pt.resume : pt.pause}
            run={() => (queue.paused ? resume : pause)(name)}
            then={changed}
          />
        )}
        {mayRemove(name) && <Act name={pt.remove} run={() => remove(name)} then={changed} />}
      </td>
    </tr>
  );
}

/** Idle is for a name that the view leaves out: an empty queue, or no queue at all. */
function Idle({ name, view, changed }: Props & { name: Bytes }) {
  const found = useLoad((signal) => contentsOf(name, signal), [name], every);
  const none = { name: asName(name), waiting: 0, taken: 0, backoff: 0, failed: 0, paused: false };
  if (found.error?.notFound) return <Empty>{pt.noSuchQueue(show(name))}</Empty>;
  return (
    <Load from={found}>
      {() => (
        <>
          <Counts queues={[none]} view={view} changed={changed} />
          <Empty>{pt.noTasks}</Empty>
        </>
      )}
    </Load>
  );
}

function One({ name, view, changed }: Props & { name: Bytes }) {
  const queue = view.report?.queues[0];
  if (!queue) return <Idle name={name} view={view} changed={changed} />;
  if (!view.tasks) return <p class="warning">{pt.tasksUnknown}</p>;
  const tasks = byRank(view.tasks, (task) => stateOrder.indexOf(task.state));
  const rest = queue.waiting + queue.taken + queue.backoff + queue.failed - tasks.length;
  const aside = tasks.filter((task) => mayRetry(name, task));
  return (
    <>
      <Counts queues={[queue]} view={view} changed={changed} />
      <div class="summary">
        {rest > 0 && <span>{pt.someTasks(rest)}</span>}
        {aside.length > 1 && <Act name={pt.retryShown(aside.length)} run={() => retry(name, aside)} then={changed} />}
      </div>
      {tasks.length === 0 ? (
        <Empty>{pt.noTasks}</Empty>
      ) : (
        <Scroll label={pt.tasks}>
          <table>
            <thead>
              <tr>
                <th>{pt.task}</th>
                <th>{t.state}</th>
                <th class="n">{pt.age}</th>
                <th>{pt.worker}</th>
                <th class="n">{pt.attempts}</th>
                <th>{pt.lastFailure}</th>
                <td />
              </tr>
            </thead>
            <tbody>
              {tasks.map((task) => (
                <TaskRow key={keyOf(name, task)} queue={name} task={task} view={view} changed={changed} />
              ))}
            </tbody>
          </table>
        </Scroll>
      )}
    </>
  );
}

function TaskRow({ queue, task, view, changed }: Props & { queue: Bytes; task: Task }) {
  const { claim, last_failure: failure } = task;
  const key = keyOf(queue, task);
  return (
    <tr>
      <td>
        <a class="key" href={address("keys", { p: folder(key), k: key })}>
          {task.id}
        </a>
        {task.text && <div class="mono excerpt">{textOf(task)}</div>}
      </td>
      <td class={task.state === "failed" ? "word bad" : "word"}>{pt.taskStates[task.state]}</td>
      <td class="n">{task.added && ageOf(task.added, view.now)}</td>
      <td class="machine">
        {task.state === "taken" && (claim?.worker ? reveal(claim.worker) : t.notKnown)}
        {claim?.time && <span class="quiet"> · {ageOf(claim.time, view.now)}</span>}
      </td>
      <td class="n">{task.state === "failed" ? failure?.attempt : task.attempts}</td>
      <td class="how">
        {failure?.cause && causeOf(failure.cause)}
        {failure?.worker && <span class="quiet"> · {reveal(failure.worker)}</span>}
        {failure?.time && <span class="quiet"> · {pt.ago(ageOf(failure.time, view.now))}</span>}
      </td>
      <td class="actions pinned">
        {mayRetry(queue, task) && <Act name={pt.retry} run={() => retry(queue, [task])} then={changed} />}
      </td>
    </tr>
  );
}
