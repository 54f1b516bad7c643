// The pages of programs.ts are loaded when somebody opens one. So the first page stays small.
import { CallError } from "../api.ts";
import { useLoad } from "../load.ts";
import { Load } from "../parts/small.tsx";

const load = () =>
  import("./programs.ts").catch((e: Error) => {
    throw new CallError(e.message, 14);
  });

export const later = (name: keyof typeof import("./programs.ts")) => () => {
  // A browser remembers a failed import, and an upgraded member has other files. Only a new page helps.
  const pages = { ...useLoad(load, []), refresh: () => location.reload() };
  const draw = ({ [name]: Page }: NonNullable<typeof pages.data>) => <Page />;
  return <Load from={pages}>{draw}</Load>;
};
