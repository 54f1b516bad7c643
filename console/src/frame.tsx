// The frame around all pages: the bar with the name of the cluster, the entries on the left, and what lies over a page.
import {
  Activity,
  CalendarClock,
  ChartLine,
  Gauge,
  KeyRound,
  LayoutDashboard,
  ListOrdered,
  Lock,
  Network,
  ScrollText,
  ShieldCheck,
  Undo2,
} from "lucide-preact";
import { useEffect, useLayoutEffect, useState } from "preact/hooks";
import { isHolding, watchPointer } from "./aim.ts";
import { needsLogin, token } from "./api.ts";
import { type Page, available, pageOf, pages } from "./pages.ts";
import {
  clusterColor,
  clusterName,
  editing,
  here,
  leaderless,
  mayEdit,
  report,
  reportedAt,
  setEditing,
  trouble,
} from "./cluster.ts";
import { Jobs } from "./jobs/job.tsx";
import { Login } from "./login.tsx";
import { Access } from "./pages/access.tsx";
import { Audit } from "./pages/audit.tsx";
import { viewAt } from "./pages/joining.ts";
import { Keys } from "./pages/keys.tsx";
import { Limits } from "./pages/limits.tsx";
import { Live } from "./pages/live.tsx";
import { Overview } from "./pages/overview.tsx";
import { Notes, Questions } from "./parts/dialog.tsx";
import { Mark } from "./parts/mark.tsx";
import { NoQuorum } from "./parts/quorum.tsx";
import { Choice, Menu } from "./parts/small.tsx";
import { dark, lang, letters, theme } from "./prefs.ts";
import { later } from "./programs/later.tsx";
import { address, route } from "./route.ts";
import { Search, searching } from "./search.tsx";
import { askToSignOut } from "./session.ts";
import { ShortcutHelp, helping, listenToKeys } from "./shortcuts.tsx";
import { t } from "./texts/texts.ts";
import { Undo } from "./undo/page.tsx";
import { DraftGuard } from "./value/edit.tsx";

const views: Record<string, () => preact.JSX.Element> = {
  overview: Overview,
  keys: Keys,
  undo: Undo,
  prefixes: later("Prefixes"),
  live: Live,
  services: later("Services"),
  jobs: later("Jobs"),
  queues: later("Queues"),
  locks: later("Locks"),
  access: Access,
  limits: Limits,
  audit: Audit,
};

const icons = {
  overview: ChartLine,
  keys: KeyRound,
  undo: Undo2,
  prefixes: LayoutDashboard,
  live: Activity,
  services: Network,
  jobs: CalendarClock,
  queues: ListOrdered,
  locks: Lock,
  access: ShieldCheck,
  limits: Gauge,
  audit: ScrollText,
};

function PageName({ of }: { of: Page }) {
  const Icon = icons[of];
  return (
    <>
      <Icon />
      {t.pages[of]}
    </>
  );
}

export function Frame() {
  useLayoutEffect(listenToKeys, []);
  useLayoutEffect(watchPointer, []);
  const page = pageOf(route.value.page);
  const View = views[page] ?? Overview;
  const title = `${t.pages[page as Page] ?? "cairn"} · ${clusterName.value}`;
  useEffect(() => {
    document.title = title;
  }, [title]);
  return (
    <>
      <a class="skip" href="#main" onClick={(e) => (e.preventDefault(), document.getElementById("main")?.focus())}>
        {t.skip}
      </a>
      <TopBar />
      <div class="body">
        <Rail page={page} />
        <main id="main" tabIndex={-1} class={page}>
          {View !== Overview && (
            <header class="title">
              <h1>{t.pages[page as Page]}</h1>
              <p class="quiet">{t.about[page as keyof typeof t.about]}</p>
            </header>
          )}
          <Warnings />
          {(report.value || !needsLogin.value) && <View />}
        </main>
      </div>
      {searching.value && <Search />}
      {helping.value && <ShortcutHelp />}
      <DraftGuard />
      <Jobs />
      <Questions />
      {needsLogin.value && <Login />}
      <Notes />
      <Holding />
    </>
  );
}

const Holding = () => (isHolding.value ? <p class="holding">{t.holding}</p> : null);

function TopBar() {
  const edit = editing.value;
  const color = clusterColor.value;
  const r = report.value;
  return (
    <header class={edit ? `top editing ${color}` : "top"}>
      <Mark />
      <a class={`cluster ${color}`} href={address("overview")}>
        {clusterName.value}
      </a>
      <button type="button" class="find" onClick={() => (searching.value = true)}>
        <span>{t.searchAll}</span>
        <kbd>Ctrl K</kbd>
      </button>
      <span class="tools">
        <Choice
          label={t.language}
          value={lang.value}
          options={[
            ["en", "English"],
            ["zh", "中文"],
          ]}
          onChange={(v) => (lang.value = v)}
        />
        <Choice
          label={t.theme}
          value={theme.value}
          options={[
            ["auto", t.auto],
            ["light", t.light],
            ["dark", t.dark],
          ]}
          onChange={(v) => (theme.value = v)}
        />
        {mayEdit.value && (
          <button
            type="button"
            class={edit ? "edit on" : "edit"}
            aria-pressed={edit}
            title={t.editHint}
            onClick={() => setEditing(!edit)}
          >
            {edit ? t.editingOn : t.editingOff}
          </button>
        )}
        {r && !mayEdit.value && <span class="quiet">{t.lookOnly}</span>}
        {token.value && (
          <Menu
            label={r?.user || t.account}
            text={r?.user}
            actions={[{ name: t.signOut(r?.user ?? ""), run: askToSignOut }]}
          />
        )}
        <Menu
          label={t.more}
          actions={[
            {
              name: lang.value === "zh" ? "English" : "中文",
              run: () => (lang.value = lang.value === "zh" ? "en" : "zh"),
            },
            { name: dark.value ? t.lightTheme : t.darkTheme, run: () => (theme.value = dark.value ? "light" : "dark") },
            { name: t.allKeys, run: () => (helping.value = true) },
            {
              name: letters.value === "on" ? t.lettersOff : t.lettersOn,
              run: () => (letters.value = letters.value === "on" ? "off" : "on"),
            },
          ]}
        />
      </span>
    </header>
  );
}

function Rail({ page }: { page: string }) {
  return (
    <nav class="rail" aria-label={t.navigation}>
      {pages.map((p) =>
        available(p) ? (
          <a key={p} href={address(p)} aria-current={p === page ? "page" : undefined}>
            <PageName of={p} />
          </a>
        ) : (
          <span key={p} title={t.needsRoot}>
            <PageName of={p} />
          </span>
        ),
      )}
      <Connected />
    </nav>
  );
}

function Connected() {
  const name = here.value?.name;
  return name ? <p class="quiet">{t.connectedTo(name)}</p> : null;
}

/** Warnings stand over every page while something keeps the whole console from working. */
function Warnings() {
  const [now, setNow] = useState(Date.now());
  const r = report.value;
  const gone = trouble.value;
  useEffect(() => {
    if (!gone) return;
    const timer = setInterval(() => setNow(Date.now()), 1000);
    return () => clearInterval(timer);
  }, [!gone]);
  if (needsLogin.value) return null;
  if (gone) {
    const others = (r?.members ?? [])
      .filter((m) => m.id !== r?.member)
      .flatMap((m) => m.client_urls?.slice(0, 1) ?? []);
    const since = reportedAt.value > 0 ? Math.max(1, Math.round((now - reportedAt.value) / 1000)) : 0;
    return (
      <div class="warning" role="alert">
        {gone.unreachable ? t.memberGone(here.value?.name ?? "", since) : `${t.failed} ${gone.message}`}
        {gone.unreachable && others.length > 0 && (
          <>
            {" "}
            {t.openElsewhere}{" "}
            {others
              .filter((url) => /^https?:\/\//.test(url))
              .map((url) => (
                <a key={url} href={viewAt(url)}>
                  {url.replace(/^https?:\/\//, "")}
                </a>
              ))}
          </>
        )}
      </div>
    );
  }
  return leaderless.value ? <NoQuorum /> : null;
}
