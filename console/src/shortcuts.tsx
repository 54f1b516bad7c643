// Single keys that work on every page. Pages add their own with data-key on a button or a link.
import { signal } from "@preact/signals";
import { available, type Page } from "./pages.ts";
import { editing, refreshCluster, setEditing } from "./cluster.ts";
import { Dialog } from "./parts/dialog.tsx";
import { letters } from "./prefs.ts";
import { go } from "./route.ts";
import { searching } from "./search.tsx";
import { t } from "./texts/texts.ts";

export const helping = signal(false);

const goTo: Record<string, Page> = {
  o: "overview",
  k: "keys",
  z: "undo",
  p: "prefixes",
  l: "live",
  s: "services",
  j: "jobs",
  q: "queues",
  c: "locks",
  a: "access",
  i: "limits",
  u: "audit",
};

export function listenToKeys(): () => void {
  let wentAt = 0; // when g was pressed
  const listen = (e: KeyboardEvent) => {
    if ((e.ctrlKey || e.metaKey) && e.key.toLowerCase() === "k") {
      e.preventDefault();
      searching.value = true;
      return;
    }
    const target = e.target as HTMLElement;
    const inText = target.closest("input, textarea, select, [contenteditable=true], .editor");
    if (
      inText ||
      letters.value === "off" ||
      e.ctrlKey ||
      e.metaKey ||
      e.altKey ||
      document.querySelector("dialog[open]")
    ) {
      return;
    }
    const page = goTo[e.key];
    if (page && Date.now() - wentAt < 1500) {
      wentAt = 0;
      if (available(page)) go(page);
    } else if (e.key === "g") {
      wentAt = Date.now();
    } else if (e.key === "?") {
      helping.value = true;
    } else if (e.key === "E") {
      setEditing(!editing.value);
    } else if (e.key === "r") {
      refreshCluster();
      press("r");
    } else if (!press(e.key)) {
      return;
    }
    e.preventDefault();
  };
  addEventListener("keydown", listen);
  return () => removeEventListener("keydown", listen);
}

/** press uses the control of the page that has this key. */
function press(key: string): boolean {
  const control = document.querySelector<HTMLElement>(`[data-key="${CSS.escape(key)}"]`);
  if (!control) return false;
  if (control instanceof HTMLInputElement) control.focus();
  else control.click();
  return true;
}

export function ShortcutHelp() {
  return (
    <Dialog title={t.allKeys} onClose={() => (helping.value = false)}>
      <dl class="shortcuts">
        {t.shortcuts.map(([key, what]) => (
          <div key={key}>
            <dt>
              {key.split(" ").map((k) => (
                <kbd key={k}>{k}</kbd>
              ))}
            </dt>
            <dd>{what}</dd>
          </div>
        ))}
      </dl>
    </Dialog>
  );
}
