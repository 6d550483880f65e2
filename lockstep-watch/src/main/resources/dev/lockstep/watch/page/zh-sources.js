// What lockstep-topology says of a server, and what a copy or a backup says of its trouble, in Chinese. sentences.js explains the form.

export default String.raw`
the endpoint shows no replication ID and offset
    端点不提供复制 ID 和偏移量
the endpoint takes neither HELLO nor CLIENT, like a proxy
    端点像代理一样，既不接受 HELLO 也不接受 CLIENT
the endpoint shows no run_id
    端点不提供 run_id
the endpoint does not speak RESP3
    端点不支持 RESP3
the user may not run CLIENT {}
    该用户无权执行 CLIENT {1}
the endpoint refuses CLIENT {}
    端点拒绝 CLIENT {1}
it {}
    它{1}
The other servers name this address, which cannot be reached from here: let the server announce one that clients reach, or add addressTranslation to the URI
    其他服务器给出的是这个地址，但从这里访问不到：请让该服务器公布一个客户端能访问的地址，或在 URI 中加上 addressTranslation
is in step with its primary, but not reached from here at the address that it announces: {}
    已追平主节点，但从这里访问不到它公布的地址：{1}
Add addressTranslation={}=HOST:PORT to the URI, with the address by which you reach it, or set its {}-announce-ip to an address that all clients reach
    请在 URI 中加上 addressTranslation={1}=HOST:PORT，填入你访问它所用的地址；或者把它的 {2}-announce-ip 设为所有客户端都能访问的地址
use redis…:// without the second s
    请使用不带第二个 s 的 redis…://
use rediss…://
    请使用 rediss…://
use redis-sentinel://
    请使用 redis-sentinel://
use rediss-sentinel://
    请使用 rediss-sentinel://
{} without sentinelTls
    {1}，不加 sentinelTls
{} with sentinelTls=yes, since the sentinels have TLS
    {1}，并加上 sentinelTls=yes，因为哨兵启用了 TLS
{} with sentinelTls=no, since the sentinels have none
    {1}，并加上 sentinelTls=no，因为哨兵没有启用 TLS
leave out sentinelTls
    请去掉 sentinelTls
add sentinelTls=no, or if the data nodes have no TLS either, use redis-sentinel://
    请加上 sentinelTls=no；如果数据节点也没有启用 TLS，请使用 redis-sentinel://
use rediss-sentinel://, or if the data nodes have no TLS, add sentinelTls=yes
    请使用 rediss-sentinel://；如果数据节点没有启用 TLS，请加上 sentinelTls=yes
the provider of credentials gave none
    凭据提供方没有给出凭据
the provider of credentials gave none within {} ms; have it keep them, or give a longer connectTimeout
    凭据提供方没有在 {1} 毫秒内给出凭据；请让它缓存凭据，或调大 connectTimeout
the provider of credentials failed ({})
    凭据提供方出错（{1}）
If a failover is under way, try again in some seconds
    如果正在进行故障转移，请过几秒再试
{} answered, but {} must (minimumSentinels)
    有 {1} 个响应，但至少需要 {2} 个（minimumSentinels）
its servers
    它的服务器
none has answered yet
    都还没有响应
If they are far away, raise connectTimeout and socketTimeout
    如果距离较远，请调大 connectTimeout 和 socketTimeout
No verified primary for {}
    {1} 没有经过确认的主节点
server {}
    服务器 {1}
primary {}
    主节点 {1}
{} and follows {}
    {1}，正在复制 {2}
it says that it is a replica{}
    它自称是副本{1}
{}; no primary of the cluster answers
    {1}；集群中没有主节点响应
{}; give the address of the primary or of the primary endpoint, or with Sentinel redis-sentinel://
    {1}；请给出主节点或主端点的地址，使用哨兵时请用 redis-sentinel://
{} while a sentinel names it as the primary
    {1}，而哨兵认定它是主节点
it answers, but is not verified yet
    它有响应，但尚未经过确认
Check the addresses and that the servers run
    请检查地址，并确认服务器在运行
let the sentinels monitor the primary by an address that clients reach, or add addressTranslation
    请让哨兵用客户端能访问的地址监控主节点，或者加上 addressTranslation
The sentinel {} names this address, and it cannot be reached from here, since {} is always the machine itself: {}={}={} to the URI
    哨兵 {1} 给出的是这个地址，但从这里访问不到，因为 {2} 总是指向本机：{3}={4}={5}（写在 URI 中）
If not: the sentinel {} names this address and has not flagged the primary as down, so {} to the URI
    如果不是：哨兵 {1} 给出的是这个地址，而且它没有把主节点标记为下线，所以{2}（写在 URI 中）
SENTINEL RESET makes a sentinel forget them; it needs some seconds to find the living servers again, so reset one sentinel after the other, 30 s apart
    SENTINEL RESET 可以让哨兵忘记它们；哨兵需要几秒才能重新发现存活的服务器，所以请逐个重置，间隔 30 秒
only {}
    仅 {1}
{} of {} sentinels answer
    {1} 个哨兵有响应（共 {2} 个）
bring them back, or, if they are gone for good, have the others forget them: {}
    请恢复它们；如果它们不会再回来，请让其他哨兵忘记它们：{1}
{} of them {} no more: a sentinel that is started without the configuration file that it wrote gets a new identity, and the others go on counting the old one, which nobody can bring back
    其中 {1} 个已不再{2}：哨兵启动时如果没有使用它写过的配置文件，就会得到新的身份，而其他哨兵仍把无法恢复的旧身份计入总数
there is no such file
    该文件不存在
this process may not read it
    本进程无权读取它
the primary {}
    主节点 {1}
{} has no masterauth, and
    {1} 没有 masterauth，因此
its masterauth {}
    它的 masterauth {1}
{} could not follow {}, which answers {}with: {}
    {1} 无法复制 {2}，后者对{3}登录的答复是：{4}
No server has a password that {} accepts
    没有哪台服务器的密码能被 {1} 接受
Set masteruser and masterauth of {} to a user that may run ping, replconf and psync there
    请把 {1} 的 masteruser 和 masterauth 设为在那里有权执行 ping、replconf 和 psync 的用户
The handshake timed out after {} ms
    握手在 {1} 毫秒后超时
{} link down
    {1} 复制断开
+ {} PRIMARY {}
    {1} 主节点 {2}
+ {} REPLICA {}
    {1} 副本 {2}
+ {} ({})
    {1}（{2}）
Currently not connected
    当前没有连接
+ Commands are rejected
    命令被拒绝
not asked yet
    尚未询问
from here, its address leads to another server with other data
    从这里访问，它的地址通向另一台数据不同的服务器
it is a proxy that closes the connection at SELECT; use database 0
    它是一个遇到 SELECT 就断开连接的代理；请使用数据库 0
its primary has not listed it for more than 10 s
    主节点已超过 10 秒没有列出它
its successor has been gone for 10 s
    它的继任者已消失 10 秒
it has restarted, or another server has taken its address
    它已重启，或者另一台服务器占用了它的地址
no name server gives an answer
    没有域名服务器应答
DNS cannot resolve {}
    DNS 无法解析 {1}
{} (at {})
    {1}（地址：{2}）
DNS has not answered
    DNS 尚未应答
DNS fails: {}
    DNS 出错：{1}
{}; its last known address is {}
    {1}；它最后已知的地址是 {2}
{} ms, although it has new data
    {1} 毫秒，尽管它有新数据
no connection
    没有连接
the connection was cut
    连接被切断
it closes new connections, as a proxy does that has no server behind it
    它会关闭新连接，就像后面没有服务器的代理
it was not asked, since {}
    没有询问它，因为 {1}
{} (connection refused)
    {1}（连接被拒绝）
it does not speak the Redis protocol in plain text; if it wants TLS, {}
    它不支持明文的 Redis 协议；如果它要求 TLS，{1}
that port has no TLS, {}
    该端口没有启用 TLS，{1}
it wants TLS, {}
    它要求 TLS，{1}
{}; if {}
    {1}；如果{2}
its certificate does not name this IP address ({})
    它的证书不包含这个 IP 地址（{1}）
If all nodes share one host name, add addressTranslation=*=NAME to the URI; else check caFile and verifyPeer
    如果所有节点共用一个主机名，请在 URI 中加上 addressTranslation=*=NAME；否则请检查 caFile 和 verifyPeer
it does not speak TLS; give its TLS port, or {}
    它不支持 TLS；请给出它的 TLS 端口，或者{1}
the TLS handshake failed ({}); check caFile, certFile, keyFile and verifyPeer
    TLS 握手失败（{1}）；请检查 caFile、certFile、keyFile 和 verifyPeer
sentinelPassword (and sentinelUsername)
    sentinelPassword（和 sentinelUsername）
the password (and user) of the data nodes
    数据节点的密码（和用户）
it wants a password and none was given; give {}
    它要求密码，但没有提供；请提供 {1}
it refuses the credentials ({}); check {}
    它拒绝了凭据（{1}）；请检查 {2}
+info +hello, and in a cluster +cluster|nodes
    +info +hello，集群还需要 +cluster|nodes
its user may not run what Lockstep needs ({}); grant {}
    所用的用户无权执行 Lockstep 需要的命令（{1}）；请授予 {2}
it has no such database ({}); use database 0
    它没有这个数据库（{1}）；请使用数据库 0
it is a data node, not a sentinel; give the address of a sentinel (usually port 26379) or use redis:// for a single server
    它是数据节点，不是哨兵；请给出哨兵的地址（端口通常是 26379），单台服务器请使用 redis://
it answers {}
    它返回 {1}
it is a sentinel, not a data node; use redis-sentinel://host:26379#name for sentinels
    它是哨兵，不是数据节点；哨兵请使用 redis-sentinel://host:26379#name
it is a node of a Redis Cluster; use redis-cluster:// for a cluster
    它是 Redis 集群的节点；集群请使用 redis-cluster://
it is not a node of a Redis Cluster (its cluster support is disabled); use redis://host:port for a single server or redis-sentinel://host:26379#name for sentinels
    它不是 Redis 集群的节点（没有启用集群）；单台服务器请使用 redis://host:port，哨兵请使用 redis-sentinel://host:26379#name
{}; if that port has no TLS, {}
    {1}；如果该端口没有启用 TLS，{2}
protection from late writes (guarantee 9)
    防止迟到的写入（保证 9）
reports of lost writes and rollbacks (guarantees 4 and 14)
    报告丢失的写入和回滚（保证 4 和 14）
protection from a replaced primary (guarantee 12)
    防止访问已被替换的主节点（保证 12）
durable writes (guarantee 13)
    持久写入（保证 13）
reads from replicas
    从副本读取
hits in near caches
    近端缓存命中
database caches (guarantee 17)
    数据库缓存（保证 17）
Since {}, Lockstep does not promise: {}
    由于{1}，Lockstep 不承诺：{2}
is longer than 64 KiB; expected a file with a password on its first line
    超过 64 KiB；文件的第一行应当是密码
is not text in UTF-8, and has no byte order mark that names another encoding; save it as UTF-8
    不是 UTF-8 文本，也没有标明其他编码的字节序标记；请保存为 UTF-8
has permissions {}, so others than its owner can change it; run: chmod go-w {}
    的权限是 {1}，所有者之外的用户也能修改它；请运行：chmod go-w {2}
is empty
    是空的
has nothing on its first line
    的第一行是空的
{}; expected a password on its first line
    {1}；它的第一行应当是密码
has a zero byte in its first line, as UTF-16 without a byte order mark has; save it as UTF-8
    的第一行有零字节，像是没有字节序标记的 UTF-16；请保存为 UTF-8
has a blank at the end of its first line; remove it
    的第一行以空格结尾；请删掉空格
has a blank at the end of its first line; remove it, or if the password really ends so, give it {}
    的第一行以空格结尾；请删掉空格，如果密码确实如此，请改为 {1}
which it does not tell
    （它没有透露）
it does not know a primary named {}; it knows {}; give one of these names after the #
    它不知道名为 {1} 的主节点；它知道的有 {2}；请在 # 后面填写其中一个名字
no answer within {}
    {1} 内没有响应
{} ms
    {1} 毫秒
no answer
    没有响应
A thread of this process that reads the servers' answers has stood still for {} s
    本进程中读取服务器响应的线程停顿了 {1} 秒
Give the process more processor time, and do not block Lettuce's threads
    请给进程更多的 CPU 时间，并且不要阻塞 Lettuce 的线程
Interrupted while connecting
    连接时被中断
The versions of Lettuce and Netty on the class path do not work together ({})
    类路径上的 Lettuce 和 Netty 版本不兼容（{1}）
Lockstep works with Lettuce 6.3 and later, and the Netty that each release of it asks for
    Lockstep 支持 Lettuce 6.3 及以上版本，以及各版本所要求的 Netty
Closed while connecting
    连接时被关闭
{} did not answer {} within {} ms
    {1} 没有在 {3} 毫秒内响应 {2}
{}; grant its user +{}
    {1}；请授予所用的用户 +{2}
{} answered {} with: {}
    {1} 对 {2} 的答复是：{3}
{} could not be asked {}: {}
    无法向 {1} 发送 {2}：{3}
nothing listens there
    该地址没有进程在监听
it does not answer in time
    它没有及时响应
the source has begun another history
    源端开始了另一段复制历史
no stream from the source{}
    收不到源端的复制流{1}
The certificates or the key for TLS cannot be used: {}
    TLS 的证书或私钥无法使用：{1}
no connection to {}: {}
    无法连接 {1}：{2}
no connection to {} within {} ms
    在 {2} 毫秒内没能连上 {1}
+ it refuses user '{}': {}
    它拒绝了用户 '{1}'：{2}
+ it asks for a password, and none is given: {}
    它要求密码，但没有提供：{1}
no answer within {} ms (connectTimeout)
    {1} 毫秒内没有响应（connectTimeout）
no use of {}: {}
    无法使用 {1}：{2}
{} cannot save a snapshot (rdb_last_bgsave_status:err), and its log says why
    {1} 无法保存快照（rdb_last_bgsave_status:err），原因见它的日志
Give its folder (CONFIG GET dir) room and write access, or set repl-diskless-sync to yes there
    请保证它的目录（CONFIG GET dir）有空间且可写，或者把它的 repl-diskless-sync 设为 yes
Otherwise check the network
    否则请检查网络
{} has not begun its snapshot
    {1} 尚未开始生成快照
It may still be writing another one
    它可能仍在写另一个快照
If that one's receiver is gone, repl-timeout ends it
    如果那个快照的接收方已消失，repl-timeout 会结束它
the snapshot of {} broke off: {}
    {1} 的快照中断了：{2}
If that happens again, the server's log says why, such as no memory for the fork, or client-output-buffer-limit replica
    如果再次发生，原因见服务器的日志，例如 fork 时内存不足，或者触发了 client-output-buffer-limit replica
{} answered with a snapshot without a position, as to the old SYNC; expected +FULLRESYNC
    {1} 像对待旧的 SYNC 一样返回了不带复制位置的快照；应当返回 +FULLRESYNC
A server does so if rename-command has renamed PSYNC
    用 rename-command 给 PSYNC 改名之后，服务器就会这样
Leave out --psync-command for a copy key by key, or give the command its own name back
    请去掉 --psync-command 以逐键同步，或者恢复该命令的原名
it does not accept the user and password; correct those of the URI
    它不接受这个用户和密码；请更正 URI 中的用户和密码
the user may not replicate; allow it with ACL SETUSER … +ping +replconf +psync +info
    该用户无权复制；请用 ACL SETUSER … +ping +replconf +psync +info 授权
it is loading its data; it is tried again
    它正在加载数据；稍后会重试
it is a replica without a connection to its primary; it is tried again, or another node is
    它是与主节点断开的副本；稍后会重试它或其他节点
it does not offer replication, as some managed services do not; ask the provider for PSYNC, and give its name with --psync-command
    它不提供复制，一些托管服务就是如此；请向服务商申请 PSYNC，并用 --psync-command 指定其名称
{} refuses: {}
    {1} 拒绝了请求：{2}
It says: {}
    它的答复是：{1}
it was closed
    它已被关闭
its event loop was shut down
    它的事件循环已停止
no node of the shard is known to be reachable
    该分片没有已知可访问的节点
Not connected
    未连接
the spool cannot be written: {}
    无法写入 spool：{1}
Its folder {} holds {} MB, and its disk has {} MB free
    其目录 {1} 占用 {2} MB，所在磁盘剩余 {3} MB
Free space on that disk, or choose a folder on another (--spool for sync, --dir for backup)
    请释放该磁盘的空间，或改用其他磁盘上的目录（sync 用 --spool，backup 用 --dir）
The full copy from {} was given up: {}
    已放弃从 {1} 全量同步：{2}
Nothing is received from {}: {}
    收不到 {1} 的数据：{2}
the spool had nothing to continue
    spool 中没有可以续传的内容
{} could not continue {} and offered {}@{}
    {1} 无法从 {2} 续传，它给出的是 {3}@{4}
{} answered +CONTINUE where nothing was to be continued
    没有可以续传的内容，{1} 却返回了 +CONTINUE
The snapshot was let go of while it arrived
    快照在接收过程中被放弃
its history changed while it was asked
    询问期间它的复制历史变了
{} has sent nothing for {}
    {1} 没有发送任何数据，已持续 {2}
{} no longer follows the primary of its shard
    {1} 已不再复制其分片的主节点
the source holds no key, but the target does: nothing is removed, and this waits until the source has one
    源端没有任何键，而目标端有：不会删除任何数据，会一直等到源端有键为止
Did you swap source and target? To have the target emptied, start with --existing replace
    是不是把源端和目标端写反了？如果要清空目标端，请加上 --existing replace 启动
{} {} has run for {} s, and other files wait for it
    {1} {2} 已运行 {3} 秒，其他文件都在等它
It is stopped after six hours
    六小时后它会被终止
{} ended with exit code {}
    {1} 以退出码 {2} 结束
{} did not end within six hours
    {1} 没有在六小时内结束
The moments in {} are missing
    {1} 中的时刻记录缺失
{} is damaged: {}
    {1} 已损坏：{2}
{} is missing
    {1} 缺失
The run {} is missing, or its index
    备份段 {1} 或它的索引缺失
{} has {} bytes in whole lines instead of {}
    {1} 中完整的行共 {2} 字节，应当是 {3}
neither the primary nor a replica that is in sync answers: {}
    主节点没有响应，也没有保持同步的副本响应：{1}
no node of it is known
    它的节点均未知
the source has no primary that answers
    源端没有能响应的主节点
{} is still a primary, and has writes that this copy of {} lacks
    {1} 仍是主节点，而当前同步的是 {2}，因此缺少前者的写入
If your application uses it, restart {}
    如果应用使用前者，请重启 {1}
the source was flushed while another primary got the application's writes
    源端被清空时，应用的写入发往另一个主节点
To apply the flush, make that one a replica, or restart sync with the source's own address
    要执行这次清空，请把那个主节点改为副本，或用源端自己的地址重启 sync
the copy is paused, so that a flush does not empty the target: {}
    同步已暂停，以免清库命令清空目标端：{1}
{} now leads to another primary, whose writes this copy lacks
    {1} 现在指向另一个主节点，当前的同步缺少它的写入
Restart {}, so that it follows the address
    请重启 {1}，使它跟随该地址
If not, make it a replica
    否则请把它设为副本
shard {} has no primary
    分片 {1} 没有主节点
a new full copy begins, since {}
    重新开始全量同步，因为{1}
slots of source shard {} are moving; a new full copy begins when they have stopped
    源端分片 {1} 的槽位正在迁移；迁移结束后会重新全量同步
the {} has appeared in another database
    {1} 出现在了另一个数据库中
the source moves whole slots at once (offset {})
    源端在整体迁移槽位（偏移量 {1}）
{} answered: {}
    {1} 返回：{2}
what waited for another source shard is late now
    等待另一个源端分片的数据已经超时
the primaries took {} ms to answer, longer than their pause
    主节点用了 {1} 毫秒才响应，超过了暂停的时间
slots were moving to and fro, or had no owner that answered
    槽位在来回迁移，或者其所属节点没有响应
a shard was changing its primary
    有分片正在更换主节点
a primary was loading its data
    有主节点正在加载数据
shard {} had no primary that answered the backup
    分片 {1} 没有响应备份的主节点
slots moved atomically while several databases were in use, and Valkey may then replicate writes to the wrong database
    槽位在使用多个数据库时发生了原子迁移，此时 Valkey 可能把写入复制到错误的数据库
{} is importing its first slots, and would accept writes to them
    {1} 正在导入它的第一批槽位，之后会接受对这些槽位的写入
a shard failed over while it imported slots atomically
    有分片在原子导入槽位期间发生了故障转移
slots moved atomically, and the stream lacks the beginning of that move (offset {})
    槽位发生了原子迁移，而复制流中缺少这次迁移的开头（偏移量 {1}）
the spool of an importing shard has changed: {}
    正在导入的分片的 spool 已变化：{1}
a source shard has left
    一个源端分片已离开
slot {} moved atomically, and its new owner lacks that move
    槽位 {1} 发生了原子迁移，但它的新所有者缺少这次迁移
slot {} has left its shard, and no other shard has it
    槽位 {1} 已离开原分片，但没有其他分片拥有它
slots have moved, and the end of that move did not reach the spool
    槽位已迁移，但这次迁移的结尾没有到达 spool
source shard {} gave away its last slot before all its writes had arrived
    源端分片 {1} 在它的写入全部到达之前就迁出了最后一个槽位
slots that source shard {} imported atomically moved on before the copy had followed them
    源端分片 {1} 原子导入的槽位，在同步跟上之前又迁走了
source shard {} imported slots atomically, and the copy could not follow their former primary up to that move
    源端分片 {1} 原子导入了槽位，而同步未能跟随它们的原主节点直到这次迁移
the stream after the snapshot of a new shard has not arrived yet
    新分片快照之后的复制流尚未到达
the source moved slots to and fro while the copy was behind
    同步任务落后期间，源端来回迁移了槽位
the target lost what was removed from a slot before it was given away
    槽位迁出之前在目标端所做的删除丢失了
source shard {} was flushed while slots were on their way
    源端分片 {1} 在槽位迁移期间被清空
slot {} did not go from source shard {} to {}, where something was done to it (offset {})
    槽位 {1} 并未从源端分片 {2} 迁到 {3}，却在那里被修改了（偏移量 {4}）
nothing is left to be copied: {}
    没有可以继续同步的内容：{1}
source shard {} failed over while another one takes its slots
    源端分片 {1} 在槽位迁往其他分片期间发生了故障转移
slots came from a shard that had not caught up
    槽位来自一个尚未追上的分片
a source shard has not heard yet that its slots have moved
    有源端分片还不知道它的槽位已经迁走
slots left source shard {} during its full copy
    全量同步期间有槽位迁出了源端分片 {1}
slots of source shard {} are moving; a full copy begins when they have stopped
    源端分片 {1} 的槽位正在迁移；迁移结束后开始全量同步
source shard {} owns other slots than before
    源端分片 {1} 拥有的槽位变了
the source's notify-keyspace-events does not hold E and A any more
    源端的 notify-keyspace-events 不再包含 E 和 A
the source answered FUNCTION LIST with: {}
    源端对 FUNCTION LIST 的答复是：{1}
source shard {} has no primary: {}
    源端分片 {1} 没有主节点：{2}
the source has other primaries now
    源端的主节点变了
{} does not say which slots it owns: {}
    {1} 没有说明它拥有哪些槽位：{2}
the {}, did not arrive: {}
    没有收到 {1}：{2}
other processes kept changing the target's list of copies
    其他进程一直在修改目标端的同步任务列表
error: {} of the target has evicted keys (maxmemory-policy {}), so the copy is incomplete
    错误：目标端的 {1} 淘汰了键（maxmemory-policy {2}），所以数据不完整
Set maxmemory-policy to noeviction there, and raise maxmemory; then a new full copy begins
    请把它的 maxmemory-policy 设为 noeviction，并调大 maxmemory；之后会重新全量同步
{} is not a primary of the target any more
    {1} 已不再是目标端的主节点
slots of the target are moving, and all of its keys can be looked at only after that{}
    目标端的槽位正在迁移，结束后才能查看它所有的键{1}
what was written there is gone again
    写入那里的内容又消失了
a connection to the target was lost while its replicas were waited for
    等待目标端的副本时，到目标端的连接断开了
replicas of the target lag behind by more than {} ms
    目标端的副本落后超过 {1} 毫秒
the target did not answer WAIT
    目标端没有响应 WAIT
the connection to {} was lost: {}
    到 {1} 的连接断开了：{2}
No answer from {}: {}
    {1} 没有响应：{2}
{} has not answered for {} ms
    {1} 已有 {2} 毫秒没有响应
shard {} of the target has no primary that answers: {}
    目标端的分片 {1} 没有能响应的主节点：{2}
no shard of the source has the slots {}
    源端的槽位 {1} 不属于任何分片
a new connection to {} has reached a server that does not know of this copy
    到 {1} 的新连接通向了一台没有此同步任务记录的服务器
no shard owns slot {} of the target
    目标端的槽位 {1} 不属于任何分片
{} closed the connection on which it was to tell of changes
    {1} 关闭了用于通知变更的连接
the snapshot does not have the history of the source's primary
    快照的复制历史与源端主节点的不同
the source was empty, and has keys now, which are asked for
    源端原来是空的，现在有了键，正在请求这些键
no snapshot has begun to arrive within {} s{}
    {1} 秒内没有开始收到快照{2}
the source began a new full copy
    源端重新开始了全量同步
the target is being promoted
    目标端正在被提升
the copy differs: {}
    数据不一致：{1}
it is being stopped
    它正在停止
source shard {} changes its primary
    源端分片 {1} 正在更换主节点
source shard {} answered EXISTS with: {}
    源端分片 {1} 对 EXISTS 的答复是：{2}
source shard {} is not there any more
    源端分片 {1} 已不存在
source shard {} has no primary that answers
    源端分片 {1} 没有能响应的主节点
{} did not get the renewal of its pause in time
    {1} 没有及时收到延长暂停的请求
{} takes writes although it has confirmed the pause
    {1} 确认了暂停，却仍在接受写入
another client has ended the pause of {}
    另一个客户端解除了 {1} 的暂停
{} is no longer a primary
    {1} 已不再是主节点
{} has begun another history
    {1} 开始了另一段复制历史
the source has other shards now
    源端的分片变了
{} is not the primary of its slots any more
    {1} 已不再是其槽位的主节点
the source shard has another primary
    源端分片换了主节点
the copy fell behind while it was compared
    校验期间同步任务落后了
+ only {} of {} sentinels answer
    {2} 个哨兵中只有 {1} 个响应
+ exists
    存在
+ exist
    存在
no slots
    没有槽位
{} and {} more ranges
    {1} 和另外 {2} 个区间
slots {}
    槽位 {1}
`;
