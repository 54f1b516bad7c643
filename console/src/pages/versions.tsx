// The choice between the keys of the v3 API and those of the v2 API.
import { Choice } from "../parts/small.tsx";
import { change } from "../route.ts";
import { t } from "../texts/texts.ts";

export const Versions = ({ now }: { now: "2" | "3" }) => (
  <Choice
    label={t.api}
    value={now}
    options={[
      ["3", "v3"],
      ["2", "v2"],
    ]}
    onChange={(v) => change({ v: v === "2" ? "2" : undefined, p: undefined, k: undefined, tab: undefined })}
  />
);
