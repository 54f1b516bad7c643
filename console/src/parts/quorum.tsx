// What the pages and the sign-in say while the cluster has no quorum.
import { lacksLeader } from "../api.ts";
import { useLoad } from "../load.ts";
import { address, route } from "../route.ts";
import { t } from "../texts/texts.ts";
import { Command } from "./small.tsx";

export const NoQuorum = () => (
  <div class="warning" role="alert">
    {t.noLeader} {route.value.page !== "overview" && <a href={address("overview")}>{t.seeDiagnosis}</a>}
  </div>
);

const askEvery = 3000;

/** NoQuorumAtSignIn asks a page that needs no user. The page Overview needs one, so it names a command. */
export function NoQuorumAtSignIn() {
  const { data: lacks, error } = useLoad(lacksLeader, [], askEvery);
  if (!lacks || error) return null;
  return (
    <div role="alert">
      <p class="warning">{t.noSignInWithoutQuorum}</p>
      <Command text={`cairn doctor --endpoints ${location.origin}`} />
      <p class="quiet">{t.addYourOptions}</p>
    </div>
  );
}
