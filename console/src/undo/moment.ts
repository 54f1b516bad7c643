// Reads the moment that a user types.

/** parseMoment reads "rev:812", or a past time in the browser's zone: "14:05", "2027-01-31 14:05:30.5". */
export function parseMoment(text: string, now: Date): number | Date | undefined {
  const revision = /^(?:rev:)?([1-9]\d{0,14})$/.exec(text.trim().replace(/,(?=\d{3}(,|$))/g, ""));
  if (revision) return Number(revision[1]);
  const parts = /^(?:(\d{4}-\d\d-(\d\d))[ T])?(\d\d?)(:\d\d(?::\d\d(?:\.\d+)?)?)$/.exec(text.trim());
  if (!parts) return undefined;
  const today = [now.getFullYear(), now.getMonth() + 1, now.getDate()].map((n) => String(n).padStart(2, "0"));
  const [, date = today.join("-"), day = today[2], hour, rest] = parts;
  const time = new Date(`${date}T${hour.padStart(2, "0")}${rest}`);
  // Date takes 31 February for a day in March.
  return time.getDate() === Number(day) && time <= now ? time : undefined;
}
