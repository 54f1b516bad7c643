// Jobs: the last run of each command of "cairn lock --once-per".
import { type Bytes, fromText, reveal, toBase64 } from "../bytes.ts";
import { editing, mayWrite } from "../cluster.ts";
import { seconds, span } from "../format.ts";
import { deleteKey, getKey } from "../kv.ts";
import { useLoad } from "../load.ts";
import { ask, tell } from "../parts/dialog.tsx";
import { MayLack, None } from "../parts/none.tsx";
import { Scroll } from "../parts/scroll.tsx";
import { Load } from "../parts/small.tsx";
import { Act, ageOf, historyOf, Moment, Summary, Unknown } from "../programs/parts.tsx";
import { causeOf, pt, wordFor } from "../programs/texts.ts";
import { askView, byRank, type Job, troubledIn, type View } from "../programs/view.ts";
import { route } from "../route.ts";
import { t } from "../texts/texts.ts";
import { every, Name } from "./groups.tsx";
import { Below } from "./live.tsx";

const mostJobs = 200;
const recordSuffix = ".last-run"; // as in package jobrecord

export function Jobs() {
  const prefix = route.value.params.p ?? "";
  const found = useLoad((signal) => askView({ prefix: toBase64(prefix), only: "jobs" }, signal), [prefix], every);
  return (
    <>
      <header class="bar">
        <Below />
      </header>
      <Load from={found}>{(view) => <List view={view} changed={found.refresh} />}</Load>
    </>
  );
}

function List({ view, changed }: { view: View; changed: () => void }) {
  if (!view.report) return <Unknown what="jobs" view={view} />;
  const troubled = troubledIn(view.report);
  const jobs = byRank(view.report.jobs, (job) => (troubled.has(job.name) ? 0 : 1));
  if (jobs.length === 0) {
    return (
      <None hidden={view.restricted} cut={view.more}>
        {pt.noJobs} <code>cairn lock --once-per</code>
      </None>
    );
  }
  return (
    <>
      <MayLack hidden={view.restricted} />
      <Summary
        total={pt.jobs(jobs.length)}
        troubled={troubled.size}
        notShown={jobs.length - mostJobs}
        more={view.more}
      />
      <Scroll label={t.pages.jobs}>
        <table>
          <thead>
            <tr>
              <th>{t.name}</th>
              <th>{t.state}</th>
              <th>{pt.lastRun}</th>
              <th>{pt.result}</th>
              <th class="n">{pt.duration}</th>
              <th>{pt.machine}</th>
              <th>{pt.lastSuccess}</th>
              <th class="n">{pt.period}</th>
              <td />
            </tr>
          </thead>
          <tbody>
            {jobs.slice(0, mostJobs).map((job) => (
              <Row key={job.name} job={job} now={view.now} changed={changed} />
            ))}
          </tbody>
        </table>
      </Scroll>
    </>
  );
}

/** startOf returns the start of the run that a record tells of, or NaN. */
const startOf = (record: Bytes) => Date.parse(/"started": *"(.+?)"/.exec(record)?.[1] ?? "");

async function remove(job: Job): Promise<void> {
  const record = await getKey(fromText(job.name) + recordSuffix);
  // The row may be old. Without the record of a newer run, the job would run twice in its period.
  if (startOf(record.value) > Date.parse(job.started)) return tell(pt.jobHasRun, undefined, true);
  if (!(await ask(pt.removeJobQ(reveal(job.name)), pt.removeJobText(reveal(job.machine)), pt.remove, true))) return;
  if ((await deleteKey(record)).now?.modified) tell(pt.jobHasRun, undefined, true);
  else tell(t.done);
}

function Row({ job, now, changed }: { job: Job; now: number; changed: () => void }) {
  const name = fromText(job.name);
  const problems = [job.failed && pt.jobFailed, job.overdue && pt.overdue, job.hangs && pt.hangs].filter(Boolean);
  const runs = job.result === "running";
  const end = runs ? now : job.ended && Date.parse(job.ended);
  const when = (at: string) => (
    <>
      <Moment at={at} /> <span class="quiet">{pt.ago(ageOf(at, now))}</span>
    </>
  );
  return (
    <tr>
      <td>
        <Name name={name} to={historyOf(name + recordSuffix)} />
      </td>
      <td class="word">
        {problems.length > 0 ? (
          <strong class="bad">{problems.join(" · ")}</strong>
        ) : (
          <span class="good">{pt.fine}</span>
        )}
      </td>
      <td class="word">{when(job.started)}</td>
      <td class="how">
        {resultOf(job.result)}
        {runs && job.failed && <div class="quiet">{pt.runBefore(resultOf(job.last_failure ?? ""))}</div>}
      </td>
      <td class="n">{end ? durationOf(Math.max(0, end - Date.parse(job.started)) / 1000) : null}</td>
      <td class="machine">{reveal(job.machine)}</td>
      <td class="word">{job.last_success ? when(job.last_success) : <span class="quiet">{pt.noSuccess}</span>}</td>
      <td class="n">
        {job.period_seconds ? (
          periodOf(job.period_seconds)
        ) : job.schedule ? (
          <span class="mono">{reveal(job.schedule)}</span>
        ) : (
          <span class="quiet" title={pt.noPeriod}>
            {t.notKnown}
          </span>
        )}
      </td>
      <td class="actions pinned">
        {editing.value && !runs && mayWrite(name + recordSuffix) && (
          <Act name={pt.remove} run={() => remove(job)} then={changed} />
        )}
      </td>
    </tr>
  );
}

const resultOf = (result: string) => wordFor(result, pt.results) ?? causeOf(result);
const durationOf = (s: number) => (s < 10 ? seconds(s) : span(s));

/** periodOf does not round: 90 min is not 2 h. */
function periodOf(s: number): string {
  if (s % 3600 === 0) return `${s / 3600} h`;
  return s % 60 === 0 ? `${s / 60} min` : `${s} s`;
}
