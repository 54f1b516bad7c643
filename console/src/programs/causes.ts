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

  // Settings that an instance refuses.
  ["the keys % and % both give the variable %: rename or delete one", "键 % 和 % 都对应变量 %，请重命名或删除其中一个"],
  [
    "the key % would set %, which %: rename or delete the key, or pass it on with --allow %",
    "键 % 会设置 %，而这个变量%。请重命名或删除该键，或者用 --allow % 放行",
  ],
  ["chooses the code that a process runs", "决定进程运行哪些代码"],
  ["has the options of a tool, and so chooses the code that it runs", "是某个工具的选项，能决定它运行哪些代码"],
  ["chooses whom a process trusts", "决定进程信任谁"],
  ["belongs to cairn", "属于 cairn"],
  ["replaces a proxy that is set here", "会替换本机设置的代理"],
  ["the key % gives no name of a variable: rename it", "键 % 无法作为变量名，请重命名"],
  ["the key % has a zero byte, which no variable can hold: %", "键 % 含有零字节，变量无法容纳。%"],
  ["the key % is too large for a variable, which holds 128 KiB: %", "键 % 超过了变量的上限 128 KiB。%"],
  ["move it to another prefix, and use `cairn render`", "请把它移到别的前缀下，并改用 `cairn render`"],
  ["no key is below %: `cairn ls` shows the prefixes", "% 下没有键，`cairn ls` 可以列出各个前缀"],
  [
    "% has % keys, and at most % can be variables: name a longer prefix",
    "% 有 % 个键，而最多只有 % 个可以成为变量，请指定更长的前缀",
  ],
  [
    "all variables together are larger than the % that this system allows: name a longer prefix, or use `cairn render`",
    "所有变量加起来超过了系统允许的 %，请指定更长的前缀，或改用 `cairn render`",
  ],
  ["the settings are too large, because %: name a longer prefix", "配置过大：%。请指定更长的前缀"],
  ["% has % keys, and the limit is %", "% 有 % 个键，上限是 %"],
  ["the keys and values of % have more than % bytes", "% 的键和值超过了 % 字节"],
  ["the key % is encrypted with age: give --identity FILE", "键 % 已用 age 加密，请指定 --identity FILE"],
  [
    "the key % is not encrypted for this identity: encrypt it again, also for the recipient that % prints",
    "键 % 不是为这个身份加密的，请重新加密，并加上 % 打印的接收者",
  ],
  [
    "the key % is a damaged file of age: encrypt it again with `age --armor`",
    "键 % 是损坏的 age 文件，请用 `age --armor` 重新加密",
  ],
  ["the key % is encrypted twice: encrypt the plain value once", "键 % 被加密了两次，请只对明文加密一次"],
  [
    "the key % would give a variable that ends with _AGE: take .age out of its name, as `cairn apply` does",
    "键 % 会得到以 _AGE 结尾的变量，请像 `cairn apply` 那样去掉键名里的 .age",
  ],
  [
    "the key % is an encrypted file of settings: give it to the program with --files, or encrypt each value. If the program reads it from one variable, write _ for each dot in its name",
    "键 % 是加密的配置文件，请用 --files 交给程序，或者逐个加密其中的值。如果程序从一个变量里读取它，请把键名里的点都写成 _",
  ],
  ["the key % is a file of sops, or a part of one: %", "键 % 是 sops 文件或其中的一部分。%"],
  ["the key % is encrypted with sops: %", "键 % 已用 sops 加密。%"],
  ["%. If the program decrypts the file, give it with --files", "%。如果由程序自己解密，请用 --files 交给它"],
  [
    "store the output of `sops -d` with `cairn apply --expand`, and delete what is left of sops",
    "请用 `cairn apply --expand` 保存 `sops -d` 的输出，并删除 sops 留下的内容",
  ],
  [
    "the key % would replace %, which does not come from this prefix: move that away, or give --files a folder of its own",
    "键 % 会覆盖不属于这个前缀的 %，请移走该文件，或给 --files 一个单独的目录",
  ],

  // Settings that the cluster has lost.
  [
    "the cluster %. It may be a restored, an emptied or a wrong one. Write the keys, or confirm that they are right as they are: %",
    "集群%。它可能是从备份恢复的、被清空的，或者不是原来的集群。请写入这些键，或确认现状无误：%",
  ],
  ["%. It has the deleted % again", "%；重新出现了已删除的 %"],
  ["%. It has an older value of %", "%；保存着 % 的旧值"],
  ["lacks %, and shows no deletion", "缺少 %，却没有删除记录"],
  ["has an older value of %", "保存着 % 的旧值"],
  ["has the deleted % again", "重新出现了已删除的 %"],
  ["% and 1 more key", "% 和另外 1 个键"],
  ["% and % more keys", "% 和另外 % 个键"],
];

const patterns = causes.map(
  ([english]) => new RegExp(`^${english.replace(/[().]/g, "\\$&").replaceAll("%", "(.+?)")}$`),
);

const longest = 603; // cairn stores 600 bytes and three dots at most, and a pattern is slow for a long text

export function inChinese(cause: string): string {
  if (cause.length > longest) return cause;
  for (const [i, pattern] of patterns.entries()) {
    const parts = pattern.exec(cause)?.slice(1);
    if (parts) return causes[i][1].replaceAll("%", () => inChinese(parts.shift() ?? ""));
  }
  return cause;
}
