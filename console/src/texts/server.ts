// Sentences that the server sends with a code and values: this is their Chinese. console_test.go compares the codes
// with those of the server.

import { inChinese } from "../programs/causes.ts";

type Values = Record<string, string>;

const causeOf = (v: Values) => inChinese(v.cause ?? "");
const history = (v: Values) => (v.history ? `，其中 ${v.history} % 是历史版本` : "");
const makeRoom = (v: Values) =>
  v.history
    ? "请压缩历史并整理数据库；压缩之前的修改将无法撤销。设置或缩短 --auto-compaction-retention，成员就会自动压缩。"
    : "请调大 --quota-backend-bytes 并重启所有成员；或者删除键，再压缩历史并整理数据库。";

const index = (v: Values) => `索引已用其可用内存的 ${v.percent} %（${v.keys} 个键，${v.versions} 个旧版本）`;
const freeMemory = (v: Values) =>
  v.cause === "history"
    ? "请压缩历史，或给该成员更多内存（--memory-limit 和容器的内存上限）；压缩之前的修改将无法撤销。设置或缩短 --auto-compaction-retention，成员就会自动压缩。"
    : "请给该成员更多内存（--memory-limit 和容器的内存上限）并重启；或者删除键，再压缩历史。";

const lossOf = (v: Values) =>
  v.state === "vanished" ? "进程被杀死，或机器故障、失联" : causeOf(v) || "程序崩溃后尚未恢复健康";
function haltOf(v: Values): [why: string, advice: string] {
  const where = `${v.machine} 上的 ${v.address}`;
  switch (v.reason) {
    case "restored":
      return ["集群已从备份恢复，所以每个实例都保留现有配置", "请重新写入配置；或者重试发布，直接采用现在的配置。"];
    case "keys_lost":
      return [
        `集群丢失了配置，所以 ${where} 保留现有配置：${causeOf(v)}`,
        "请重新写入这些键；或者重试发布，确认它们是对的。",
      ];
    case "unreadable":
      return [`无法读取发布状态：${causeOf(v)}`, "请使用与实例相同的版本，或删除保存发布状态的键。"];
    case "refused":
      return [`${where} 拒绝了修订版本 ${v.revision} 的配置：${causeOf(v)}`, "请修正配置，或撤销这次修改。"];
  }
  const how = v.reason === "start_failed" ? "导致程序无法启动" : "失败";
  return [
    `修订版本 ${v.revision} 的配置在 ${where} ${how}：${causeOf(v)}`,
    "请修正配置，或撤销这次修改。如果原因不在配置，请重试发布。",
  ];
}
const retire = (v: Values) => `如果它已停用，请删除键 ${v.key}。`;
const unexamined: Record<string, [why: string, advice: string]> = {
  unhealthy: ["该成员不健康，或没有 Leader", "请先修复集群。"],
  loading: ["该成员仍在读取它们的键", "请稍后再看。"],
  "too-many": ["它们的键超出了成员为此预留的内存", "请给成员 2 GiB 或更多内存（--memory-limit），或按前缀列出。"],
  unreadable: ["该成员无法读取它们的键", "请检查它的磁盘和日志。"],
};

export const findings: Record<string, (v: Values) => [what: string, advice: string]> = {
  alarm: (v) => [`告警 ${v.alarm}`, "排除原因后解除告警。"],
  "alarm-corrupt": (v) => [
    `告警 ${v.alarm}：数据损坏或不一致`,
    v.alone
      ? "不要停止该成员：它的内存里可能有最后一份可读的数据。请先把键保存到另一块磁盘，再抢救该成员。"
      : "请检查磁盘，并用其他成员的数据修复该成员。",
  ],
  "alarm-nospace": (v) => [
    `告警 NOSPACE 阻止了所有写入：${v.index ? index(v) : `数据库已用配额的 ${v.percent} %${history(v)}`}`,
    v.cause === "corrupt"
      ? "请先修复或恢复损坏的成员。现在不要解除告警：这会解除所有告警，客户端会读到损坏的数据。"
      : v.cause === "ended"
        ? "空间已经足够：请解除告警。"
        : `${v.index ? freeMemory(v) : makeRoom(v)}然后运行 cairn alarm disarm。`,
  ],
  "archive-differs": (v) => [
    `无法读取 Leader 写入的归档：${v.error}`,
    "请给所有成员配置相同的 --archive 和凭据；目录必须位于同一个共享文件系统。",
  ],
  "archive-forked": (v) => [
    `恢复时需要选择时间线，因为本集群没有延续 ${v.timelines}`,
    "请比较各条时间线，并停用（retire）不再需要的时间线。",
  ],
  "archive-key": (v) => [
    `归档密钥（${v.own}）与 Leader 的（${v.leader}）不同`,
    "请把所有成员的密钥放入同一个 --archive-key-file，分发给每个成员，然后重启。",
  ],
  "archive-late": (v) =>
    v.seconds
      ? [`归档落后 ${v.seconds} 秒：${v.error}`, "请检查存储及其凭据；Leader 会自动追上。"]
      : ["是 Leader，但没有配置 --archive，因此没有成员写入归档", "给所有成员配置相同的 --archive。"],
  "archive-shared": (v) => [
    `另一个集群也在写入归档，或备用集群已被提升：见时间线 ${v.timeline}`,
    "请确保客户端只使用其中一个集群，并给每个集群配置各自的 --archive。",
  ],
  "gate-closed": (v) => [
    `不为客户端提供服务，启动检查 ${v.gate} 未通过：${v.reason}`,
    "请排除该原因；成员每秒会重新检查。",
  ],
  "second-cluster": (v) => [
    `${v.urls} 上的另一个集群声称已移除本集群的成员`,
    "如果它是副本，请停止它；如果它来自灾难恢复，请停止本集群并保留其文件。",
  ],
  "removed-members-serve": (v) => [
    `已移除的成员在 ${v.urls} 上作为另一个集群提供服务`,
    "如果本集群来自灾难恢复，请停止那些成员并保留其文件；如果本集群是它们的副本，请给本集群换一个集群密钥。",
  ],
  "archive-upkeep": (v) => [
    `可以恢复，但归档会无限增长：${v.error}`,
    "请检查成员是否有权写入和删除对象；Leader 会自动重试。",
  ],
  behind: (v) => [`落后 Leader ${v.entries} 条日志`, "可能正在追赶；如果差距继续扩大，说明该成员太慢。"],
  "calls-wait": (v) => [
    `${v.client} 有 ${v.calls} 个${v.queue === "writes" ? "写" : "读"}请求在排队，最长 ${v.seconds} 秒，多数来自 ${v.connection}`,
    "该客户端的请求超出了成员的处理能力，其他客户端会排在它前面。请让它减少请求，或使用开销更小的请求。",
  ],
  "cannot-write": (v) => [`无法写入：${v.error}`, "排除原因后重启该成员。"],
  "certificate-ends": (v) => [
    (v.ca ? "CA 证书" : "证书") +
      (v.expired ? `已于 ${v.date} 过期` : `将于 ${v.date} 到期（剩余 ${v.days} 天）`) +
      (v.flags ? `：${v.flags}` : ""),
    v.ca
      ? "请为成员和客户端更换 CA：见 docs/guide/tls.md。"
      : "请续期（cairn cluster renew DIR，或使用自己的 CA）并替换文件；成员会自动读取新文件，无需重启。",
  ],
  "client-certificate-ends": (v) => [
    `客户端证书${v.expired ? `已于 ${v.date} 过期` : `将于 ${v.date} 到期`}，使用它的机器：${v.hosts}`,
    "请续期（cairn cluster renew DIR，或使用自己的 CA）并替换那里的文件。该机器用新证书建立连接后，这条提示就会消失。",
  ],
  "client-certificates-more": (v) => [`还有 ${v.count} 个客户端证书即将到期`, "请先续期上面的证书，然后再次检查。"],
  "instances-lost": (v) => [
    `服务 ${v.name} 丢失了 ${v.count} 个实例，列表中还有 ${v.listed} 个。${v.machine} 上的 ${v.address}：${lossOf(v)}`,
    `请查看它在 ${v.machine} 上的日志。如果它不会再回来，请删除键 ${v.key}。`,
  ],
  "rollout-halted": (v) => {
    const [why, advice] = haltOf(v);
    return [`${v.name} 的发布已暂停：${why}`, advice];
  },
  "job-failed": (v) => [
    v.result === "unknown"
      ? `定时任务 ${v.name} 没有结果：它于 ${v.started} 启动后，${v.machine} 上的执行者消失了`
      : `定时任务 ${v.name} 失败：${inChinese(v.result ?? "")}。最近一次于 ${v.started} 在 ${v.machine} 上启动`,
    `下一次运行成功后，这条提示就会消失。${retire(v)}`,
  ],
  "job-overdue": (v) => [
    `定时任务 ${v.name} 已逾期：自 ${v.started} 起没有再启动，而它的周期是 ${v.period}`,
    `请检查 ${v.machine} 上的调度器。${retire(v)}`,
  ],
  "job-hangs": (v) => [
    `定时任务 ${v.name} 卡住了：自 ${v.started} 起一直在 ${v.machine} 上运行，而它的周期是 ${v.period}`,
    `其他运行无法启动。请在 ${v.machine} 上停止它。`,
  ],
  "tasks-old": (v) => [
    `队列 ${v.name} 有 ${v.count} 个任务已等待超过一小时`,
    "请确认它的 worker 在运行且没有卡住，或启动更多 worker。",
  ],
  "tasks-set-aside": (v) => [
    `队列 ${v.name} 搁置了 ${v.count} 个失败的任务`,
    "请列出该队列以查看原因。排除原因后，重试或删除这些任务。",
  ],
  "programs-more": (v) => [`还有 ${v.count} 个同类问题`, "请列出所有服务、定时任务和队列。"],
  "programs-unknown": (v) => {
    const [why, advice] = unexamined[v.reason] ?? [v.reason, "请稍后再看。"];
    return [`未能检查服务、定时任务和队列：${why}`, advice];
  },
  clock: (v) => [`时钟与本机相差 ${v.difference}`, "请用 NTP 同步时钟。"],
  clocks: (v) => [`${v.one} 与 ${v.other} 的时钟相差 ${v.difference}`, "请用 NTP 同步时钟。"],
  "disk-full": (v) => [`磁盘仅剩 ${v.mebibytes} MiB`, "请清理空间：磁盘将满时，该成员会拒绝写入。"],
  "disk-hangs": (v) => [
    `磁盘没有响应：一次写入已等待 ${v.seconds} 秒`,
    "请检查存储卷、文件系统是否被冻结，以及内核日志。磁盘恢复后，成员会自动继续。",
  ],
  "etcd-quota": (v) => [
    `数据在 etcd 和备份中不压缩，约占 ${v.size}：配额相同的 etcd 会拒绝所有写入`,
    `cairn 无需改动。如果要迁回 etcd，请用 --quota-backend-bytes ${v.needed} 启动它。`,
  ],
  "even-voters": (v) => [`有 ${v.count} 个投票成员，容错能力与 ${v.fewer} 个相同`, "建议使用奇数个投票成员。"],
  "far-member": (v) => [
    `到 ${v.peer} 的往返时间为 ${v.milliseconds} 毫秒`,
    "把 --heartbeat-interval 设为略大于往返时间，--election-timeout 设为其十倍。",
  ],
  learner: (v) =>
    v.cause === "damaged"
      ? [
          "是 Learner，它的数据已损坏，或与投票成员不同",
          "投票成员不受影响。请检查它的磁盘并移除它；清空数据目录后可以重新加入。",
        ]
      : v.cause === "beside-etcd"
        ? ["是 etcd 旁边的 Learner，没有投票权，也不会触发告警", "请把它与投票成员比较，试用结束后移除它。"]
        : ["是 Learner，没有投票权", "追上数据后，可升级为投票成员。"],
  memory: (v) => [index(v), freeMemory(v)],
  "no-answer": (v) => [`没有响应：${v.error}`, "请检查进程是否在运行，以及网络是否可达。"],
  "no-compaction": (v) => [`数据库从未压缩过${history(v)}`, makeRoom(v)],
  "no-leader": (v) =>
    v.missing
      ? [
          `已失去多数派，这些成员没有响应：${v.missing}`,
          v.emptied
            ? "它们在运行但没有数据，等待无济于事。卷没有挂载时请挂载；只恢复了部分成员时请恢复其余成员；否则按 docs/guide/recovery.md 在幸存的成员上运行 cairn recover。"
            : "请启动它们，或修复网络。只有确定它们永久丢失时，才按 docs/guide/recovery.md 在幸存的成员上运行 cairn recover。",
        ]
      : ["没有 Leader", "可能正在选主，请十秒后再看。如果持续存在，该成员的日志会说明它无法连接谁。"],
  "not-applied": (v) => [`还有 ${v.entries} 条已提交的日志尚未执行`, "请检查处理器或磁盘是否过载。"],
  "not-connected": (v) => [`未连接到 ${v.peer}（${v.error}）`, "请检查两个方向的路由和防火墙，以及成员间的 URL。"],
  "not-started": () => ["已添加，但从未启动", "请启动或移除它。有投票权的成员即使没有启动，也计入多数派。"],
  "one-way-network": (v) => [
    `与 ${v.peer} 之间的网络只有单向可用（${v.error}）`,
    "请在防火墙中放行成员间端口，并确认成员在其成员间 URL 上监听。",
  ],
  "open-peer-port": (v) => [
    `成员间端口没有保护：${v.risk}`,
    "没有成员运行 etcd 时，端口会自动关闭。有 etcd 成员时请使用 peer 证书，否则给所有成员配置相同的 --cluster-secret-file。",
  ],
  "other-cluster": (v) => [`与 ${v.peer} 属于不同的集群`, "请替换错误的成员：见报错手册中的 cluster ID mismatch。"],
  "outgrown-list": () => [
    "它的 --initial-cluster 不含多数投票成员：这些成员的磁盘丢失后，可能会建立第二个集群",
    "请列出所有投票成员，或设置 --initial-cluster-state=existing，然后重启。",
  ],
  "may-found": (v) => [
    `如果磁盘为空，这些成员会建立一个没有数据和用户的新集群：${v.members}`,
    "请为每个成员设置 --initial-cluster-state=existing，然后逐个重启。使用 Helm chart 时，请设置 initialClusterState=existing。",
  ],
  "below-size": (v) => [
    `集群应有 ${v.size} 个投票成员，现在只有 ${v.count} 个`,
    "请用空的数据目录启动缺少的成员或备用成员，autopilot 会添加它们。如果其中还有文件，请先移到安全的地方。",
  ],
  "spare-silent": (v) => [
    `备用成员 ${v.name} 已停止申请加入，因此不会替换任何成员`,
    "请启动它，或修复到它的网络。如果是有意停止的，这条提示会在一天后消失。",
  ],
  "waits-to-join": (v) => [`${v.name} 正在等待：${v.reason}`, "集群有 Leader 且该原因消除后，autopilot 会继续。"],
  "peer-certificate": (v) => [
    `未连接到 ${v.peer}：成员间证书被拒绝（${v.error}）`,
    "--peer-cert-file 必须有效、包含该成员的地址，并由其他成员信任的 CA 签发。请替换错误的文件，无需重启。",
  ],
  "unused-password": () => [
    "成员配置了 root 的密码，但认证未开启",
    "等所有客户端都有用户后，设置 ETCD_ROOT_PASSWORD 并运行 cairn ctl auth enable --create-root。如果集群不需要认证，请去掉成员的密码。",
  ],
  "not-initialized": () => [
    "认证未开启，任何客户端证书都拥有全部权限",
    "如果成员丢失了数据，请先看 docs/guide/recovery.md。否则请运行 cairn cluster init DIR，DIR 是 cairn cluster new 创建的目录。",
  ],
  "prefix-quota": (v) =>
    v.prefix
      ? [
          `前缀 ${v.prefix} 已用配额的 ${v.percent} %（${v.flag}）`,
          "超出配额的写入会失败。请删除键，或用 cairn limit set 调大配额；该命令会替换此前缀的所有限制。",
        ]
      : [`有前缀已用配额的 ${v.percent} %`, "拥有 root 角色的用户可以看到是哪个前缀。"],
  "peer-renewal": (v) => [
    `使用更改后的 TLS 文件，成员之间无法建立新连接：${v.error}`,
    "请更换文件，在此之前不要重启任何成员。成员证书需要 serverAuth 和 clientAuth 用途、该成员的地址，以及所有成员都信任的 CA。",
  ],
  "failed-logins": (v) => [
    `来自 ${v.hosts} 的登录持续失败`,
    "请为那里的程序配置当前密码，或屏蔽该地址。成员日志中有用户名：请搜索 wrong password。",
  ],
  "refused-tokens": (v) => [
    `来自 ${v.hosts} 的同一个令牌被反复拒绝`,
    "那里的程序没有重新登录：请重启它。如果问题再次出现，请参阅 docs/zh/guide/auth.md。",
  ],
  "loopback-url": (v) => [
    `公布的地址是 ${v.urls}，其他机器上的客户端无法访问${v.host ? `。${v.host} 查询过该地址` : ""}`,
    "请把 --advertise-client-urls 设为客户端能访问的地址，并重启该成员。然后重启会同步端点的客户端，例如 go-zero。",
  ],
  "token-keys": (v) => [
    `成员互相拒绝对方的令牌（${v.keys}）`,
    "请让所有成员使用相同的 --auth-token 和密钥，并重启更改过的成员。",
  ],
  "refused-files": (v) => [
    `无法使用更改后的文件（${v.files}），下次启动会失败：${v.error}`,
    "请放入该成员的正确文件，在此之前不要重启。目前它仍使用原来的内容。",
  ],
  "database-full": () => [
    "数据库或索引已满，因此拒绝客户端的写入",
    "etcd 成员不受影响。请压缩，或调高 --quota-backend-bytes 或 --memory-limit 后重启该成员。",
  ],
  "not-compared": () => ["连续多次未能参与比较，无法确定其数据是否正确", "请检查它的日志和 peer URL，并手动比较。"],
  "log-damaged": () => [
    "部分日志已损坏，因此无法再次启动",
    "不要停止它。有多数派时，它会在一分钟内替换损坏的部分，所以请启动已停止的成员。请检查它的磁盘。",
  ],
  quarantined: (v) =>
    v.cairns
      ? ["在多数成员确认其数据之前，不为客户端提供服务", "它会自行比较。请启动已停止的成员，然后再次检查。"]
      : [
          "数据已损坏，或与 etcd 成员不同，因此不再为客户端提供服务",
          "其他成员不受影响。请不要继续迁移，并保留它的数据目录。所有成员都在运行时，移除它，再用空数据目录加入一个 etcd。",
        ],
  quota: (v) => [`数据库已用配额的 ${v.percent} %${history(v)}`, makeRoom(v)],
  "several-clusters": (v) => [`这些地址属于 ${v.count} 个不同的集群`, "请检查 --endpoints。"],
  "several-leaders": (v) => [`各成员报告的 Leader 不同：${v.leaders}`, "可能正在选主；如果持续存在，说明网络已分区。"],
  "several-versions": (v) => [`各成员的版本不同：${v.versions}`, "请完成升级；在此之前，新功能不可用。"],
  "upgrade-open": (v) => [
    `所有成员都支持 ${v.supported}，集群版本保持为 ${v.version}，该版本的成员仍可加入`,
    "确定不再回退后，请运行 cairn ctl upgrade finish。",
  ],
  "slow-disk": (v) => [
    `磁盘很慢：最近一分钟的 ${v.count} 次刷盘中，1 % 超过 ${v.milliseconds} 毫秒，最长 ${v.longest} 毫秒`,
    "请减少该磁盘上的其他负载；或者停止成员，把日志（member/wal）移到更快的磁盘，再用 --wal-dir 启动。",
  ],
  "slower-disk": () => ["最近的写入都比多数派慢", "它自己的客户端会等待更久。请减少该磁盘上的其他负载。"],
  "two-voters": () => ["只有两个投票成员：任何一个故障都会使集群无法写入", "请添加第三个成员。"],
  "uneasy-disk": (v) => [
    `磁盘不够快：1 % 的刷盘超过 ${v.milliseconds} 毫秒`,
    "存放日志的磁盘，刷盘时间应低于 10 毫秒。",
  ],
  "wrong-secret": (v) => [`未连接到 ${v.peer}：集群密钥不一致`, "给所有成员配置相同的 --cluster-secret-file。"],
  "upgrade-unfinished": () => [
    "升级尚未完成：仍可回退到上一个版本，各成员还不能区分不同的历史",
    "确定不再回退后，请运行 cairn ctl upgrade finish。",
  ],
  "several-histories": (v) => [
    `各成员的历史不同，彼此不交换日志：${v.histories}`,
    "不要删除任何数据：每一份都可能是唯一的副本。请选定正确的数据，再按 docs/guide/recovery.md 操作。",
  ],
  "several-member-lists": (v) => [
    `各成员的成员列表不一致：${v.lists}`,
    "请给所有成员相同的 --max-learners，并替换列表与 Leader 不同的成员。",
  ],
  "older-copy": (v) => [
    `数据是较旧的副本，在联系上 ${v.awaited} 之前不参与投票`,
    "请启动所有投票成员。如果有成员永久丢失，请参阅 docs/guide/recovery.md。",
  ],
  moved: (v) => [
    `实际的 peer 地址是 ${v.actual}，但成员列表中是 ${v.listed}`,
    "请更新成员列表。如果没有 Leader，先在 --initial-cluster 中写入所有新地址，再启动各成员。",
  ],
};

export const happenings: Record<string, (v: Values) => string> = {
  alarm: (v) => `告警 ${v.alarm}`,
  "alarm-ended": (v) => `告警 ${v.alarm} 已解除`,
  "auth-off": () => "认证已关闭",
  "auth-on": () => "认证已开启",
  compaction: (v) => `修订版本 ${v.revision} 之前的历史已删除`,
  election: (v) => `${v.to} 当选`,
  leader: (v) => (v.from ? `Leader 由 ${v.from} 变为 ${v.to}` : `${v.to} 成为 Leader`),
  "member-added": (v) => `已添加 ${v.member}`,
  "member-promoted": (v) => `${v.member} 已成为投票成员`,
  "member-removed": (v) => `已移除 ${v.member}`,
  "no-leader": (v) => `与 Leader ${v.from} 失去联系`,
  start: () => "已启动",
};
