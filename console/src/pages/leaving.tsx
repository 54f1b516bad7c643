// The removal of the member that serves the page. The others stop talking to a member as soon as it is removed, so it
// cannot tell whether its own removal has worked. Another member must do it.
import { fromText, shellQuote } from "../bytes.ts";
import { Dialog } from "../parts/dialog.tsx";
import { Command } from "../parts/small.tsx";
import { t } from "../texts/texts.ts";
import type { ClusterReport } from "../types.ts";
import { viewAt } from "./joining.ts";
import { leaving, nameOf } from "./members.ts";

export function Leaving({ r }: { r: ClusterReport }) {
  const m = leaving.value;
  if (!m) return null;
  const others = (r.members ?? []).flatMap((o) => {
    const url = o.client_urls?.find((url) => /^https?:\/\//.test(url));
    return url && o.id !== m.id && !o.error && !o.learner ? { name: nameOf(o), url } : [];
  });
  return (
    <Dialog title={t.removeQ(nameOf(m))} changes onClose={() => (leaving.value = undefined)}>
      <p class="text">{t.removeElsewhere(nameOf(m))}</p>
      {others.length === 0 ? (
        <p class="warning">{t.noOtherVoter}</p>
      ) : (
        <>
          <ul class="plain">
            {others.map(({ name, url }) => (
              <li key={url}>
                <a href={viewAt(url)}>{t.consoleOf(name)}</a>
              </li>
            ))}
          </ul>
          <Command text={`cairn ctl --endpoints ${shellQuote(fromText(others[0].url))} member remove ${m.id}`} />
          {(r.auth_enabled || others[0].url.startsWith("https:")) && <p class="quiet">{t.addYourOptions}</p>}
        </>
      )}
    </Dialog>
  );
}
