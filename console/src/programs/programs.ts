// All that later.tsx loads.
export { Jobs } from "../pages/jobs.tsx";
export { Locks } from "../pages/locks.tsx";
export { Prefixes } from "../pages/prefixes.tsx";
export { Queues } from "../pages/queues.tsx";
export { Services } from "../pages/services.tsx";
