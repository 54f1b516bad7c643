// The questions before an import. They stand for the options and the warnings of `cairn load`.
import { fromBase64, show } from "../bytes.ts";
import { count } from "../format.ts";
import { ask } from "../parts/dialog.tsx";
import { t } from "../texts/texts.ts";
import type { Export, Pair } from "./exportfile.ts";

const shownBytes = 200;

const shown = (base64: string) => show(fromBase64(base64).slice(0, shownBytes));

function isMeantAsBase64({ key, value }: Pair): Promise<boolean> {
  const text = (
    <>
      <p>{t.untoldEncoding}</p>
      <p class="mono theirs">{`${shown(key)} = ${shown(value)}`}</p>
      <p>{t.loadPlainText}</p>
    </>
  );
  return ask(t.base64Q, text, t.readAsBase64);
}

/** mayImport throws if the file has nothing to import. */
export async function mayImport({ pairs, leased, untold, isPartial }: Export): Promise<boolean> {
  const leftOut = leased > 0 && t.leasedLeftOut(count(leased));
  if (pairs.length === 0) throw new Error(leftOut || t.noKeysInFile);
  if (untold && !(await isMeantAsBase64(untold))) return false;
  const text = (
    <>
      <p>{t.importText}</p>
      {leftOut && <p>{leftOut}</p>}
      {isPartial && <p class="warning">{t.partialDump}</p>}
    </>
  );
  return ask(t.importQ(count(pairs.length)), text, t.importKeys);
}
