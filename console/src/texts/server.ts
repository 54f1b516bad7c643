// Sentences that the server sends with a code and values: this is their Chinese. console_test.go compares the codes
// with those of the server.
import { lang } from "../prefs.ts";
import type { Finding, Happening } from "../types.ts";

type Values = Record<string, string>;

const findings: Record<string, (v: Values) => [what: string, advice: string]> = {
  alarm: (v) => [`警报 ${v.alarm}`, "排除原因后解除警报。"],
  "alarm-corrupt": (v) => [`警报 ${v.alarm}：数据不一致`, "用其他成员的数据修复该成员。"],
  "alarm-nospace": (v) => [
    `警报 ${v.alarm}：数据库已满`,
    "删除键并压缩历史，整理数据库后解除警报；或调大 --quota-backend-bytes。",
  ],
  "archive-late": (v) =>
    v.seconds
      ? [`归档落后 ${v.seconds} 秒：${v.error}`, "请检查存储及其凭据；Leader 会自动追上。"]
      : ["是 Leader，但没有配置 --archive，因此没有成员写入归档", "给所有成员配置相同的 --archive。"],
  "archive-shared": (v) => [
    `另一个集群也在写入归档，或备用集群已被提升：见时间线 ${v.timeline}`,
    "请确保客户端只使用其中一个集群，并给每个集群配置各自的 --archive。",
  ],
  behind: (v) => [`落后 Leader ${v.entries} 条日志`, "可能正在追赶；如果差距继续扩大，说明该成员太慢。"],
  "cannot-write": (v) => [`无法写入：${v.error}`, "排除原因后重启该成员。"],
  "certificate-ends": (v) => [
    `证书将于 ${v.date} 到期（剩余 ${v.days} 天）`,
    "请更换证书；成员会自动读取新文件，无需重启。",
  ],
  clock: (v) => [`时钟与本机相差 ${v.difference}`, "请用 NTP 同步时钟。"],
  clocks: (v) => [`${v.one} 与 ${v.other} 的时钟相差 ${v.difference}`, "请用 NTP 同步时钟。"],
  "disk-full": (v) => [`磁盘仅剩 ${v.mebibytes} MiB`, "请清理空间：磁盘将满时，该成员会拒绝写入。"],
  "even-voters": (v) => [`有 ${v.count} 个投票成员，容错能力与 ${v.fewer} 个相同`, "建议使用奇数个投票成员。"],
  "far-member": (v) => [
    `到 ${v.peer} 的往返时间为 ${v.milliseconds} 毫秒`,
    "把 --heartbeat-interval 设为约等于往返时间，--election-timeout 设为其十倍。",
  ],
  learner: () => ["是 Learner，没有投票权", "追上数据后，可升级为投票成员。"],
  "no-answer": (v) => [`没有响应：${v.error}`, "请检查进程是否在运行，以及网络是否可达。"],
  "no-leader": () => ["没有 Leader", "请检查它无法连接哪些成员；没有多数派就没有 Leader。"],
  "not-applied": (v) => [`还有 ${v.entries} 条已提交的日志尚未执行`, "请检查处理器或磁盘是否过载。"],
  "not-connected": (v) => [`未连接到 ${v.peer}（${v.error}）`, "请检查该成员是否在运行，以及成员间的 URL 是否正确。"],
  "not-started": () => ["已添加，但从未启动", "请启动或移除它。有投票权的成员即使没有启动，也计入多数派。"],
  "one-way-network": (v) => [
    `无法连接 ${v.peer}，但对方可以连接它：网络只有单向可用（${v.error}）`,
    "请检查两者之间的路由和防火墙。",
  ],
  "open-peer-port": (v) => [`成员间端口没有保护：${v.risk}`, "给所有成员配置相同的 --cluster-secret-file。"],
  quota: (v) => [
    `数据库已用配额的 ${v.percent} %`,
    "压缩历史（--auto-compaction-retention），或调大 --quota-backend-bytes。",
  ],
  "several-clusters": (v) => [`这些地址属于 ${v.count} 个不同的集群`, "请检查 --endpoints。"],
  "several-leaders": (v) => [`各成员报告的 Leader 不同：${v.leaders}`, "可能正在选主；如果持续存在，说明网络已分区。"],
  "several-versions": (v) => [`各成员的版本不同：${v.versions}`, "请完成升级；在此之前，新功能不可用。"],
  "upgrade-open": (v) => [
    `所有成员都支持 ${v.supported}，集群版本保持为 ${v.version}，该版本的成员仍可加入`,
    "确定不再回退后，请运行 cairn ctl upgrade finish。",
  ],
  "slow-disk": (v) => [
    `磁盘很慢：最近一分钟的 ${v.count} 次同步中，1 % 超过 ${v.milliseconds} 毫秒，最长 ${v.longest} 毫秒`,
    "把日志放到单独的磁盘（--wal-dir），或换用更快的磁盘。",
  ],
  "two-voters": () => ["只有两个投票成员：任何一个故障都会使集群无法写入", "请添加第三个成员。"],
  "uneasy-disk": (v) => [
    `磁盘不够快：1 % 的同步超过 ${v.milliseconds} 毫秒`,
    "存放日志的磁盘，同步时间应低于 10 毫秒。",
  ],
};

export function finding(f: Finding): { what: string; advice?: string } {
  const chinese = lang.value === "zh" ? findings[f.code] : undefined;
  if (!chinese) return f;
  const [what, advice] = chinese(f.values ?? {});
  return { what, advice };
}

const happenings: Record<string, (v: Values) => string> = {
  alarm: (v) => `警报 ${v.alarm}`,
  "alarm-ended": (v) => `警报 ${v.alarm} 已解除`,
  "auth-off": () => "认证已关闭",
  "auth-on": () => "认证已开启",
  compaction: (v) => `修订版本 ${v.revision} 之前的历史已删除`,
  leader: (v) => (v.from ? `Leader 由 ${v.from} 变为 ${v.to}` : `${v.to} 成为 Leader`),
  "member-added": (v) => `已添加 ${v.member}`,
  "member-promoted": (v) => `${v.member} 已成为投票成员`,
  "member-removed": (v) => `已移除 ${v.member}`,
  "no-leader": (v) => `与 Leader ${v.from} 失去联系`,
  start: () => "已启动",
};

export function happening(h: Happening): string {
  const chinese = lang.value === "zh" ? happenings[h.code] : undefined;
  return chinese ? chinese(h.values ?? {}) : h.what;
}
