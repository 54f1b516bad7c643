import { render } from "preact";
import { watchCluster } from "./cluster.ts";
import { Frame } from "./frame.tsx";
import { startRouting } from "./route.ts";
import { startSession } from "./session.ts";

startRouting();
if (startSession()) {
  watchCluster();
  render(<Frame />, document.body);
}
