// The causes that cairn stores, in Chinese. The words of a program or of the system stay as they are.

/** Each % stands for a text that may be a cause, too. The first row that fits counts. */
export const causes: [english: string, chinese: string][] = [
  ["it was stopped", "已被停止"],
  ["it was stopped, and has vanished before its program had ended", "已被停止，但在程序结束之前就消失了"],
  ["it was killed, or its machine has failed or is cut off", "进程被杀死，或者所在机器故障或失联"],
  ["its record cannot be read, because %", "无法读取它的记录：%"],
  ["its record has the state %", "它的记录中的状态是 %"],
  ["the instance has vanished", "实例已消失"],
  ["its state cannot be read, because %", "无法读取它的发布状态：%"],
  ["it has the version %: upgrade this program", "它的格式版本是 %，请升级本程序"],
  ["it is no state of a rollout", "内容不是发布状态"],
  ["it is no record of an instance", "内容不是实例记录"],
  ["the program was not started: %", "程序没有启动：%"],
  ["the program has ended: %", "程序已结束：%"],
  ["the program is not healthy: %", "程序不健康：%"],
  ["the program was not healthy after %: %", "程序在 % 之后仍不健康：%"],
  ["its checks keep failing", "健康检查持续失败"],
  ["% has answered with the status %", "% 返回了状态码 %"],
  ["it was killed, because it %", "已被杀死，因为它%"],
  ["its other processes were killed, because they %", "它的其他进程已被杀死，因为它们%"],
  ["%, and its other processes were killed, because they %", "%，并且它的其他进程已被杀死，因为它们%"],
  ["did not stop within % (--stop-timeout)", "没有在 % 内停止（--stop-timeout）"],
  ["exit status %", "退出码 %"],
  ["signal: %", "信号：%"],
  ["the lease was not renewed in time", "租约没有及时续期"],
  ["a signal may have cut it short", "可能被信号中断"],
  ["the worker stops", "worker 正在停止"],
  ["worker lost", "worker 已丢失"],
  ["unknown", "未知"],
];

const patterns = causes.map(
  ([english]) => new RegExp(`^${english.replace(/[()]/g, "\\$&").replaceAll("%", "(.+?)")}$`),
);

const longest = 600; // cairn stores no longer cause, and a pattern is slow for a long text

export function inChinese(cause: string): string {
  if (cause.length > longest) return cause;
  for (const [i, pattern] of patterns.entries()) {
    const parts = pattern.exec(cause)?.slice(1);
    if (parts) return causes[i][1].replaceAll("%", () => inChinese(parts.shift() ?? ""));
  }
  return cause;
}
