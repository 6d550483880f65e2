// The findings of lockstep-doctor, in Chinese. sentences.js explains the form.

export default String.raw`
it does not offer {}: {}
    它不提供 {1}：{2}
its user lacks the permission {}
    所用的用户缺少 {1} 权限
it did not answer in time
    它没有及时响应
new connections reach another server
    新连接通向了另一台服务器
it takes only commands for data, like a proxy
    它像代理一样，只接受数据命令
it does not show how it replicates
    它不提供复制信息
a login at this address may reach any of several servers
    在这个地址登录，可能到达多台服务器中的任意一台
a proxy shows a missing server only if it reports an error for one of the keys that were tried
    只有试探的键报错时，才能看出代理后面缺了服务器
a service or a proxy does not show how its servers are run
    托管服务或代理不公开其服务器的运行方式
its INFO lacks the fields
    它的 INFO 缺少所需的字段
its CONFIG GET lacks the settings
    它的 CONFIG GET 缺少所需的配置项
Start the nodes that do not answer, or have the others forget them (CLUSTER FORGET)
    请启动没有响应的节点，或让其他节点忘记它们（CLUSTER FORGET）
Then ask again
    然后重新检查
no shard owns slots {}
    槽位 {1} 不属于任何分片
Calls to their keys fail; with cluster-require-full-coverage yes, the default, all calls do
    访问这些槽位的键会失败；如果 cluster-require-full-coverage 为默认的 yes，所有请求都会失败
{} takes its cluster to be down
    {1} 认为集群不可用
Calls to it fail (CLUSTERDOWN)
    发给它的请求会失败（CLUSTERDOWN）
If no other finding says why: see whether it reaches the other nodes at their cluster ports, mostly 10000 above the others
    如果其他检查结果没有说明原因，请确认它能连上其他节点的集群总线端口（通常是服务端口加 10000）
{} has not finished moving slots {}
    {1} 尚未完成槽位 {2} 的迁移
Their keys lie on two nodes, and commands with several of them fail
    这些槽位的键分散在两个节点上，涉及多个键的命令会失败
{} is importing slots {}
    {1} 正在迁入槽位 {2}
{} is exporting slots {}
    {1} 正在迁出槽位 {2}
the cluster has several databases
    集群有多个数据库
An atomic slot migration of Valkey 9.1 can put concurrent writes into the wrong database
    Valkey 9.1 的原子槽位迁移可能把并发写入放进错误的数据库
Move slots key by key, not with CLUSTER MIGRATESLOTS
    请逐键迁移槽位，不要使用 CLUSTER MIGRATESLOTS
A failover of this shard aborts the atomic slot migration
    该分片发生故障转移会中止这次原子槽位迁移
Wait for its end before a switchover or a restart
    请等迁移结束后再切换主节点或重启
{} names another owner than most nodes do for slots {}
    {1} 认定的槽位 {2} 的归属与多数节点不同
The nodes redirect applications to each other, and some write to a node that loses the slot
    节点之间来回重定向，部分写入会落到即将失去槽位的节点上
A failover needs the votes of a majority of them: when one dies, none is left to agree
    故障转移需要其中多数投票：一个宕机后，剩下的就不足多数
Have three or more: add-node of redis-cli --cluster, then rebalance
    请使用三个或更多主节点：先用 redis-cli --cluster 的 add-node，再用 rebalance
A slow command looks like a dead node and causes a needless failover, which may lose writes
    慢命令会被当作节点宕机，引起不必要的故障转移，可能丢失写入
When a primary dies, no node serves its slots for that long
    主节点宕机后，它的槽位在这么长的时间内都不可用
primary {} says that it is a replica
    主节点 {1} 自称是副本
The shard takes no writes until one of its nodes is a primary
    在某个节点成为主节点之前，该分片无法写入
Wait for the failover that is under way; if there is none, see the other findings
    请等待正在进行的故障转移；如果没有，请查看其他检查结果
replica {} says that it is a primary
    副本 {1} 自称是主节点
Applications may write to either one
    应用可能写入其中任意一个
The one that is made a replica loses all that only it has
    被改为副本的那个会丢失它独有的数据
If it lasts, see which of them has the data before you make the other one its replica
    如果持续如此，请先确认数据在哪一个上，再把另一个设为它的副本
replica {} follows another primary, {}
    副本 {1} 在复制另一个主节点 {2}
It serves that server's data, which replaces all data of {} if it takes over
    它提供的是那台服务器的数据；如果由它接管，{1} 的数据会被全部替换
When its primary dies, no replica takes over
    主节点宕机后没有副本接管
A client that writes to it by mistake gets OK
    客户端误写到它上面也会得到 OK
No other server has that write, and the next full copy removes it
    其他服务器没有这条写入，下次全量同步会清除它
Its offset does not show that
    它的偏移量反映不出这一点
Reads from it miss those keys, and they are lost if it takes over
    从它读取会缺少这些键；如果由它接管，这些键就丢失了
Sentinels use it in a failover, which fails unless each of them was told the other name
    哨兵在故障转移时要用到它；除非每个哨兵都知道新名字，否则故障转移会失败
For each sentinel: sentinel rename-command GROUP COMMAND OTHER_NAME in its file; or take rename-command out of the server's and use ACL rules
    在每个哨兵的配置文件中加入 sentinel rename-command GROUP COMMAND OTHER_NAME；或者从服务器的配置文件中去掉 rename-command，改用 ACL 规则
When that machine dies, all copies of its data die together
    这台机器宕机时，它的每一份数据都会同时失效
Move a replica to another machine
    请把一个副本迁到另一台机器上
its address cannot be reached from here, and no primary says how it is
    从这里访问不到它的地址，也没有主节点报告它的状态
its address cannot be reached from here; its primary says that it is in step
    从这里访问不到它的地址；主节点报告它已追平
it is not reached
    访问不到它
sentinel {}
    哨兵 {1}
If it dies while it writes a transaction to its file, writes after the restart may be lost in the next one
    如果它在把事务写入文件时宕机，重启之后的写入可能在下一次重启时丢失
If its default user is restricted, it silently leaves out commands of its append-only file when it starts
    如果默认用户的权限受限，它启动时会悄悄跳过 AOF 文件中的部分命令
Connections may stall
    连接可能卡住
A primary may crash after a full copy of a replica was broken off
    副本的全量同步中断后，主节点可能崩溃
CLIENT PAUSE makes the replication offset of a replica wrong
    CLIENT PAUSE 会使副本的复制偏移量出错
In some containers sentinels cannot elect who carries out a failover
    在某些容器中，哨兵无法选出由谁执行故障转移
CONFIG REWRITE, which sentinels send in every failover, drops the lines include and rename-command from the file of a server
    哨兵每次故障转移都会发送 CONFIG REWRITE，而它会删掉服务器配置文件中的 include 和 rename-command 行
After a failover by hand a replica may try to follow itself, and crash
    手动故障转移之后，副本可能试图复制自己并崩溃
After large writes replicas may connect again and again (psync loops)
    大量写入之后，副本可能反复重连（psync 循环）
A slot that was moved may go back to its former node in a later failover, or when a node joins
    已迁移的槽位可能在之后的故障转移或新节点加入时回到原来的节点
Replicas keep deleted files open, until their disk is full
    副本不会关闭已删除的文件，直到磁盘写满
Nodes of a cluster may crash
    集群节点可能崩溃
A replica may crash during a full copy
    副本可能在全量同步期间崩溃
While clients are paused, as in a planned failover, some commands may be executed all the same
    客户端被暂停期间（例如计划内的主从切换），某些命令仍可能被执行
Full copies fail if hashes have fields that expire
    如果哈希中有会过期的字段，全量同步会失败
A sentinel may crash in a coordinated failover
    哨兵可能在协调式故障转移中崩溃
If its user lacks +failover on the data nodes, no failover succeeds
    如果它的用户在数据节点上没有 +failover 权限，故障转移都会失败
A replica may take itself to be in step though its full copy was broken off
    全量同步中断后，副本仍可能认为自己已追平
If it died now, the last {} that it has acknowledged would be lost, or more
    如果它现在宕机，最近已确认的写入至少会丢失 {1}
For writes that must not be lost, use Durability.replicas(1) or WAIT
    对不能丢失的写入，请使用 Durability.replicas(1) 或 WAIT
When it dies, no replica takes over, and what its disk does not hold is gone
    它宕机后没有副本接管，磁盘上没有的数据都会丢失
Start a server with the same settings, and put its address in here
    请用相同的配置启动一台服务器，并把它的地址填入下面的命令
It loses what keys it has
    它原有的键会丢失
replica {} is receiving a full copy from its primary{}
    副本 {1} 正在从主节点全量同步{2}
Until that is done it cannot take over, and serves old data or none
    完成之前它无法接管，只能提供旧数据或没有数据
Wait for it; if it happens again and again, see its log, its disk, backlog-small and replica-buffer-small
    请等待完成；如果反复出现，请查看它的日志、磁盘，以及 backlog-small 和 replica-buffer-small 两项检查
{} for {} s
    {1} 已有 {2} 秒
replica {} has no link to its primary{}; its log says why
    副本 {1} 与主节点断开{2}；原因见它的日志
It serves old data, and lacks every write since if it takes over
    它提供的是旧数据；如果由它接管，断开之后的写入都会丢失
The end of its log says why: mostly its masterauth, its disk, or an address that it does not reach ({})
    原因见它的日志末尾：通常是 masterauth、磁盘，或者它连不上的地址（{1}）
{}; it has not loaded a full copy, and its primary has begun {} of them
    {1}；它还没有载入过全量数据，而主节点已发起 {2} 次全量同步
{}, and something restarts it by itself
    {1}，而且会被自动重启
If it is restarted before a replica has taken over, it comes back empty, and its replicas empty themselves after it
    如果它在副本接管之前重启，会以空数据恢复，副本也会随之清空
If it is cut off from its replicas, it still acknowledges writes, and all of them are lost when it is replaced
    它与副本断开后仍会确认写入，被替换时这些写入全部丢失
To refuse all writes whenever no replica is there
    如果希望在没有副本时拒绝所有写入
A replica that was away for {} s has to copy everything, and cannot take over meanwhile
    副本断开 {1} 秒后就需要全量同步，期间无法接管
The backlog counts towards maxmemory
    复制积压缓冲区计入 maxmemory
Raise that by {} first, or this evicts keys or stops writes
    请先把它调大 {1}，否则会淘汰键或拒绝写入
A replica that copies everything for longer than {} s is disconnected, and starts again endlessly
    全量同步超过 {1} 秒，副本就会被断开，然后不断重来
Whenever nothing is written for that long, replicas time out and have to reconnect
    只要这么久没有写入，副本就会超时并重连
This ends the script, unless it has written something
    如果脚本还没有写入，下面的命令会终止它
If the answer is UNKILLABLE, wait for the script's end
    如果返回 UNKILLABLE，请等脚本结束
Or stop the server, which loses what neither its disk nor a replica has
    或者停止服务器，磁盘和副本上都没有的数据会丢失
Stop one of the programs that hold its connections; on its machine, ss -tnp dport = :{} lists local ones
    请停掉一个占用连接的程序；在它的机器上，ss -tnp dport = :{1} 可以列出本机的这类程序
what it has not replicated
    它尚未复制到的数据
what it has not replicated; its link has been down for {} s
    它尚未复制到的数据；它的复制已断开 {1} 秒
If no failover is under way, you must decide
    如果没有故障转移在进行，需要由你决定
Starting {} again loses nothing that its disk has
    重新启动 {1} 不会丢失它磁盘上的数据
If it keeps nothing there, it comes back empty and empties its replicas
    如果它没有持久化，就会以空数据恢复，并清空它的副本
have the sentinel choose a replica
    让哨兵选一个副本
promote {}, which has come furthest
    提升复制进度最靠前的 {1}
what that one has not replicated
    该副本尚未复制到的数据
Or make sure that it stays down, and {}
    或者确保它不再启动，然后{1}
That loses {}
    这会丢失{1}
the deployment
    整个部署
the cluster
    整个集群
the sentinels
    各哨兵
The user is that of this URI
    这里指的是此 URI 中的用户
An application's user may have the permission
    应用所用的用户可能有这项权限
The URI translates addresses
    此 URI 做了地址转换
After REPLICAOF and PUBLISH, put in those by which the servers reach each other
    请在 REPLICAOF 和 PUBLISH 后面填入服务器之间互相访问所用的地址
It cannot read what that server sends, and stays without data while that one is the primary
    那台服务器担任主节点时，它读不懂同步的内容，会一直没有数据
Update replicas first, the primary last, and this one now
    请先升级副本，最后升级主节点；现在先升级这一台
Run one product on all servers
    请在所有服务器上运行同一种产品
Redis from 7.4 on and Valkey from 9.0 on have formats of their own
    Redis 从 7.4 起、Valkey 从 9.0 起各自使用不同的格式
Update to {} or later: replicas first, the primary last
    请升级到 {1} 或更高版本：先副本，最后主节点
If the user {} may not change servers, set REDIS_ADMIN to one that may, and REDISCLI_AUTH to its password
    如果用户 {1} 无权修改服务器，请把 REDIS_ADMIN 设为有权限的用户，把 REDISCLI_AUTH 设为其密码
Which of them has the data is not known while one is loading, or does not answer INFO
    有服务器正在加载数据或不响应 INFO，暂时无法判断数据在哪一台上
Ask again later
    请稍后再检查
You must decide: more than one may have data of its own, and a server that becomes a replica loses all of its keys
    需要由你决定：不止一台服务器可能有独有的数据，而改为副本的服务器会丢失它所有的键
First save each one to a file in this folder
    请先把每一台的数据保存到当前目录
+ {} keys of {}
    {2} 的 {1} 个键
+ {} key of {}
    {2} 的 {1} 个键
{} and {}
    {1} 和 {2}
To keep {} with {}, and lose {}
    如果保留 {1}（{2}），放弃 {3}
While it is the primary, these cannot connect to it, and hold old data for good
    它担任主节点时，这些节点连不上它，会一直保留旧数据
After this, every user that can log in at the primary can log in at its replicas
    执行之后，能登录主节点的用户也都能登录副本
To let it in, which replaces them by the primary's
    如果让它加入，这些键会被主节点的数据替换
Servers do not replicate users
    服务器不会复制用户
When it becomes the primary, applications with that login are locked out
    它成为主节点后，使用这些账号的应用将无法登录
When it becomes the primary, it may refuse calls that work now (NOPERM)
    它成为主节点后，现在正常的请求可能被拒绝（NOPERM）
This adds the primary's passwords, and replaces the user's permissions with those at the primary
    下面的命令会加入主节点上的密码，并把该用户的权限换成主节点上的
It cannot copy their keys, and does not know their commands when it becomes the primary
    它无法复制这些模块的键，成为主节点后也不认识它们的命令
Install them on its machine, give it the loadmodule lines of the primary, and restart it
    请在它的机器上安装这些模块，加入与主节点相同的 loadmodule 行，然后重启
FCALL fails or gives other results for its keys, and for more keys after a resharding
    FCALL 在它的键上会失败或得到不同的结果，重新分片后会影响更多的键
You must decide which is newer
    需要由你决定哪一份更新
To lose this server's code
    如果放弃这台服务器上的代码
After a failover the application meets other rules than before
    故障转移后，应用会遇到与之前不同的行为
In the file of {}, before a restart: {} {}
    重启之前，在 {1} 的配置文件中写入：{2} {3}
{} bytes
    {1} 字节
in the provider's console, or wherever the servers are managed
    在服务商的控制台或其他管理服务器的地方
Check that the URI names the endpoint for writes
    请确认 URI 指向的是可写的端点
Then see whether a failover is under way, {}
    然后{1}查看是否有故障转移在进行
See which of them has the data, and take the other one out, {}
    请确认数据在哪一台上，并{1}摘除另一台
Give other clients an address that leads only to the primary
    请给其他客户端一个只通向主节点的地址
For writes that must not be lost, use Durability.replicas(1)
    对不能丢失的写入，请使用 Durability.replicas(1)
See whether a replica has failed, or add one, {}
    请{1}查看是否有副本故障，或添加一个副本
Delete keys, or choose more memory or an eviction policy {}
    请删除一些键，或{1}加大内存或选择淘汰策略
Give keys a time to live, or choose another eviction policy {}
    请给键设置过期时间，或{1}选择其他淘汰策略
With OOM, delete keys or choose more memory
    如果是 OOM，请删除一些键或加大内存
Else look for the cause {}
    否则请{1}查找原因
Have the applications open fewer connections, or choose a higher limit {}
    请让应用少开一些连接，或{1}调高上限
Require a password, and limit who reaches the endpoint, {}
    请{1}设置密码，并限制谁能访问该端点
If the provider does not renew it in time, renew it {}
    如果服务商没有及时续期，请{1}续期
If it lasts, look into it {}, or tell the provider
    如果持续如此，请{1}排查，或联系服务商
No application can write, and most cannot read
    应用无法写入，多数应用也无法读取
Fix what is named here; other findings may say why
    请排除这里指出的问题；其他检查结果可能说明了原因
no primary answers behind the proxy for {} of {} keys that were tried: {}
    试探的 {2} 个键中，有 {1} 个在代理后面没有主节点响应：{3}
No application can read or write the keys of that server
    应用无法读写那台服务器上的键
See why the proxy cannot use its servers
    请查明代理为什么无法使用它的服务器
{} of shard {}
    {1}（分片 {2}）
{} for slots {}
    {1}（槽位 {2}）
no primary answers{}
    没有主节点响应{1}
No key is concerned
    不涉及任何键
Start it, or see why no replica takes over: the other findings may say it
    请启动它，或查明为什么没有副本接管：其他检查结果可能说明了原因
primary {} refuses writes
    主节点 {1} 拒绝写入
Whoever writes gets this error
    写入的应用都会收到这个错误
replica {}
    副本 {1}
Clients on this machine cannot read from it, or reach it once it is the primary
    这台机器上的客户端无法读取它，它成为主节点后也连不上
It can neither serve nor take over
    它既不能提供服务，也不能接管
Have it announce an address that all clients reach
    请让它公布一个所有客户端都能访问的地址
If it runs, its log says why
    如果它在运行，原因见它的日志
{} has not answered yet
    {1} 尚未响应
{} does not answer: {}
    {1} 没有响应：{2}
{} could not save its data to disk ({}:err)
    {1} 无法把数据保存到磁盘（{2}:err）
A restart brings old data back, and as a primary it may refuse writes for it (MISCONF)
    重启后会回到旧数据；作为主节点时还可能因此拒绝写入（MISCONF）
Soon it refuses every write that needs memory (OOM)
    很快会拒绝所有需要内存的写入（OOM）
It can evict none of them: once its memory is full, it refuses writes (OOM)
    这些键都无法淘汰：内存满了之后会拒绝写入（OOM）
Give keys a time to live
    请给键设置过期时间
Soon it takes no more: neither applications, nor replicas, nor sentinels
    应用、副本和哨兵很快都将无法建立新连接
Neither applications, nor replicas, nor sentinels can open a new connection
    应用、副本和哨兵都无法建立新连接
the addresses lead to two deployments: {} belongs to another one, which is not examined
    这些地址通向两个部署：{1} 属于另一个部署，未对其进行检查
A client that asks this address may read and write the data of the other deployment
    访问该地址的客户端可能读写另一个部署的数据
Remove the address from all URIs, or correct its DNS record
    请从所有 URI 中删除该地址，或更正其 DNS 记录
Their data is unrelated, so the addresses may lead to two deployments
    它们的数据互不相关，因此这些地址可能通向两个部署
If so, correct the URI or its DNS records
    如果是这样，请更正 URI 或其 DNS 记录
Make a server a replica only if it is yours, and you have saved its data
    只有确认服务器属于本部署并已保存其数据后，才可将它设为副本
Do not join the two deployments: one would lose its data
    不要合并这两个部署：其中一个会丢失数据
new connections to {} reach two primaries with different data
    到 {1} 的新连接通向两个数据不同的主节点
Applications read and write on either one
    应用可能读写其中任意一个
See which of them has the data, and take the other one out of the load balancer
    请确认数据在哪一台上，并把另一台从负载均衡器中摘除
Lockstep dials until it has the primary
    Lockstep 会反复连接，直到连上主节点
Other clients may write to a replica (READONLY), and a line of redis-cli may change another server than it is meant for
    其他客户端可能写到副本上（READONLY），redis-cli 命令也可能改错服务器
Give other clients, and the doctor, an address that leads only to the primary
    请给其他客户端和 doctor 一个只通向主节点的地址
Any client that reaches its port can read, change and delete everything
    任何能连上端口的客户端都可以读取、修改和删除全部数据
Give all servers the same requirepass and masterauth, and bind them to an inner network
    请给所有服务器设置相同的 requirepass 和 masterauth，并只绑定内网地址
Each server expires keys by its own clock, so after a failover they expire this much earlier or later
    每台服务器按自己的时钟让键过期，所以故障转移后，键会提前或推迟这么久过期
Let chrony or ntpd set the clocks of all machines
    请用 chrony 或 ntpd 校准所有机器的时钟
Renew it, and have the server read it, which interrupts no client: CONFIG SET tls-cert-file FILE
    请续期，并让服务器重新读取证书，这不会中断客户端：CONFIG SET tls-cert-file FILE
Applications, replicas and sentinels that verify it cannot connect
    校验证书的应用、副本和哨兵都无法连接
{} hours
    {1} 小时
From then on, applications, replicas and sentinels that verify it cannot connect
    过期后，校验证书的应用、副本和哨兵都无法连接
Applications use TLS, but the primary sends their writes to the replicas in clear text
    应用使用 TLS，但主节点以明文把写入发给副本
Or, if it is only a cache, let it delete any key to make room
    或者，如果它只是缓存，允许它删除任意键来腾出空间
NOREPLICAS: {} replicas are in step, and {} is {}
    NOREPLICAS：已追平的副本有 {1} 个，而 {2} 为 {3}
Bring the replicas back
    请恢复副本
OOM: its memory is full (maxmemory is {}), and {} lets it evict nothing
    OOM：内存已满（maxmemory 为 {1}），而按 {2} 策略没有键可以淘汰
MISCONF: its last save to disk failed ({}:err)
    MISCONF：最近一次保存到磁盘失败（{1}:err）
Or let it accept writes that a restart will lose
    或者让它接受重启后会丢失的写入
MISCONF: it cannot write its append-only file ({}:err)
    MISCONF：它无法写入 AOF 文件（{1}:err）
LOADING: it is reading its data from disk
    LOADING：它正在从磁盘加载数据
Wait until it has read it
    请等待加载完成
its folder
    它的目录
Repair that on its machine
    请在它的机器上修复
Its log says why: mostly {} is full or may not be written to, or the server may not reserve memory (vm.overcommit_memory=1)
    原因见它的日志：通常是 {1} 已满或不可写，或者服务器无法申请内存（vm.overcommit_memory=1）
+ {} keys
    {1} 个键
+ {} key
    {1} 个键
+ Then
    然后
If no resharding is under way: this moves keys, and asks before it gives a slot without an owner to a node
    如果没有重新分片在进行：下面的命令会迁移键，在把无主槽位分配给节点之前会先询问
the cluster has too few primaries: {} own slots
    集群的主节点太少：只有 {1} 个拥有槽位
{} takes a node for dead too {}: cluster-node-timeout is {} ms
    {1} 判定节点宕机的时间太{2}：cluster-node-timeout 为 {3} 毫秒
To replace its copy of {}, which then has one replica fewer
    如果要替换它从 {1} 复制来的数据（那台服务器会因此少一个副本）
no replica of {} may take over: each has {}
    {1} 的所有副本都被禁止接管：它们都设置了 {2}
replica {} takes writes: replica-read-only is no
    副本 {1} 可以写入：replica-read-only 为 no
as a replica, {} would drop keys if it had a maxmemory: replica-ignore-maxmemory is no
    如果设置了 maxmemory，{1} 作为副本时会丢键：replica-ignore-maxmemory 为 no
as a replica, {} skips its primary's writes when it is full: replica-ignore-maxmemory is no
    {1} 作为副本时，内存满了就会跳过主节点的写入：replica-ignore-maxmemory 为 no
as a replica, {} may evict keys by itself: replica-ignore-maxmemory is no
    {1} 作为副本时可能自行淘汰键：replica-ignore-maxmemory 为 no
as a replica, {} loses its keys if a full copy breaks off: repl-diskless-load is flush-before-load
    {1} 作为副本时，全量同步一旦中断就会丢失所有键：repl-diskless-load 为 flush-before-load
{} does not know {} by name
    {1} 不认识命令名 {2}
all servers of {} are on one machine, {}
    {1} 的所有服务器都在同一台机器 {2} 上
replica {} lacks {}, heard of {} s ago
    副本 {1} 缺少 {2}，上次响应在 {3} 秒前
primary {} has no replica online
    主节点 {1} 没有在线的副本
primary {} keeps nothing on disk{}: save is empty, and appendonly is no
    主节点 {1} 没有开启持久化{2}：save 为空，appendonly 为 no
Start each server through guard.sh (docs/guard.md)
    请通过 guard.sh 启动每台服务器（docs/guard.md）
No server shows that it is guarded, so then accept this finding with --accept empty-restart
    从服务器上看不出是否使用了 guard.sh，所以之后请用 --accept empty-restart 接受这条结果
Or turn persistence on, which needs room on the disks, and a fork of each server
    或者开启持久化，这需要磁盘空间，每台服务器还要 fork 一次
primary {} takes writes without any replica: min-replicas-to-write is 0
    主节点 {1} 没有副本时仍接受写入：min-replicas-to-write 为 0
primary {} has too small a backlog: repl-backlog-size is {}, and it writes {} a second
    主节点 {1} 的复制积压缓冲区太小：repl-backlog-size 为 {2}，而它每秒写入 {3}
If its machine has {} of memory to spare
    如果它的机器有 {1} 空闲内存
primary {} has too small a buffer for replicas: client-output-buffer-limit gives them {}, and it writes {} a second
    主节点 {1} 给副本的输出缓冲区太小：client-output-buffer-limit 的上限是 {2}，而它每秒写入 {3}
If its machine has {} of memory to spare for each replica
    如果它的机器能为每个副本留出 {1} 内存
{} has too short a repl-timeout: {} s, while {} pings its replicas every {} s
    {1} 的 repl-timeout 太短：只有 {2} 秒，而 {3} 每 {4} 秒才向副本发一次心跳
Or wait a minute for a free connection, and double the limit until the server restarts
    或者用一分钟等待空闲连接，并把上限加倍，重启后失效
{} cannot follow {}: it runs {}, and that one runs {}
    {1} 无法复制 {2}：前者运行 {3}，后者运行 {4}
{} has known bugs, and runs on {}
    {1} 有已知缺陷，运行它的有 {2}
Server {} has {}, and the others have nothing that it lacks
    服务器 {1} 有 {2}，其他服务器上没有它缺少的数据
not all servers can log in at {}: {}
    有服务器无法登录 {1}：{2}
You must decide: {} may have data that its primary lacks ({} keys against {})
    需要由你决定：{1} 可能有主节点缺少的数据（它有 {2} 个键，主节点有 {3} 个）
replica {} lacks a user or a password of {}: {}
    副本 {1} 缺少 {2} 上的用户或密码：{3}
replica {} gives a user other permissions than {} does: {}
    副本 {1} 给用户的权限与 {2} 不同：{3}
replica {} lacks modules of {}: {}
    副本 {1} 缺少 {2} 上的模块：{3}
primary {} lacks the function library {} of {}
    主节点 {1} 缺少 {3} 上的函数库 {2}
primary {} has other code in the function library {} than {}
    主节点 {1} 的函数库 {2} 与 {3} 上的代码不同
the servers of {} differ in {}
    {1} 的各服务器配置不同：{2}
If it does not end, press Ctrl-C and read the log
    如果一直不结束，请按 Ctrl-C 并查看日志
primary {} is nearly out of memory: it uses {} of {}, and evicts nothing
    主节点 {1} 的内存快满了：已用 {2}，上限 {3}，而且不淘汰键
primary {} can evict nothing: maxmemory-policy is {}, and no key of a database has a time to live
    主节点 {1} 没有可以淘汰的键：maxmemory-policy 为 {2}，而某个数据库中没有任何键设置了过期时间
{} is nearly out of connections: {} of {} are in use
    {1} 的连接数接近上限：已使用 {2} 个，上限 {3}
Find the clients that open so many (CLIENT LIST)
    请找出打开了这么多连接的客户端（CLIENT LIST）
Or, to double the limit
    或者把上限加倍
{} refuses further connections: max number of clients reached
    {1} 拒绝新的连接：连接数已达上限
new connections to {} reach several servers
    到 {1} 的新连接通向多台服务器
{} serves clients that have not logged in, and protected-mode is no
    不登录也能访问 {1}，而且 protected-mode 为 no
the clock of {} is {} ms ahead of that of {}
    {1} 的时钟比 {3} 快 {2} 毫秒
To change how many replicas a write needs, also after missing ones are back
    如果要修改写入所需的副本数（缺失的副本恢复后仍然有效）
With fewer, a failure loses more; with more, writes are refused sooner
    数量越少，故障时丢失越多；数量越多，越容易拒绝写入
To change whether these servers delete keys or refuse writes when their memory is full
    如果要修改这些服务器在内存满时是删除键还是拒绝写入
If each machine has room for all data, to lift the limit, as on the primary
    如果每台机器都放得下全部数据，可以像主节点一样取消上限
If each machine has {} for it, and the data needs no more, to give all servers that limit
    如果每台机器都有 {1} 可用内存，而且数据不需要更多，可以给所有服务器设置这个上限
the certificate of {} has ended
    {1} 的证书已过期
the certificate of {} ends in {}
    {1} 的证书将在 {2} 后过期
the servers of {} replicate in clear text: {} is no on {}
    {1} 的服务器以明文复制：{3} 上的 {2} 为 no
This cuts the node off until all nodes have it
    在所有节点都完成修改之前，该节点会与其他节点断开
This cuts the replica off until it follows the TLS port of its primary
    在改为复制主节点的 TLS 端口之前，该副本会与主节点断开
+ soon
    短
+ late
    长
{} may use less memory than {}: its maxmemory is {} bytes
    {1} 可用的内存少于 {2}：它的 maxmemory 为 {3} 字节
As the primary it evicts keys or refuses writes that fit on the other one, so a failover changes what fits
    它担任主节点时，会淘汰键或拒绝另一台放得下的写入，所以故障转移会改变容量
it replicates from {}, and the replicas of a replica are not examined
    它从 {1} 复制，而副本的副本不在检查范围内
A restart undoes what you change at {}
    重启会撤销对 {1} 的修改
{}, until its start command has it too
    {1}，除非启动命令中也有这项修改
{}, until its file has it too
    {1}，除非配置文件中也有这项修改
+ A restart undoes what you change at {}, until its start command has it too
    重启会撤销对 {1} 的修改，除非启动命令中也有这项修改
+ A restart undoes what you change at {}, until its file has it too
    重启会撤销对 {1} 的修改，除非配置文件中也有这项修改
Edit that only once its append-only file is whole
    请等它的 AOF 写完后再编辑配置文件
{}Or have the server rewrite the file, after which it may ignore edits of requirepass, and does not start if an included file or its start command names a user or a module
    {1}或者让服务器重写配置文件：此后对 requirepass 的编辑可能不再生效；如果被包含的文件或启动命令中有用户或模块，它将无法启动
Then keep the new roles as said below, or a restart brings an old role back, and older data may win
    然后请按下文保存新角色，否则重启会恢复旧角色，较旧的数据可能胜出
To make it the only primary
    要让它成为唯一的主节点
replica {} is in step by its offset, but has only {} of the {} keys of {}
    副本 {1} 的复制偏移量已跟上，但只有 {2} 个键，而 {4} 有 {3} 个
Replication does not bring them back
    复制不会补回这些键
If it takes over, they are lost on all servers
    如果由它接管，所有服务器都会丢失这些键
replica {} has evicted {} keys, and has only {} of the {} keys of {}
    副本 {1} 已淘汰 {2} 个键，现在只有 {3} 个，而 {5} 有 {4} 个
Have it take a full copy: while its primary runs, stop it, move its snapshot and its append-only files away, and start it again
    请让它全量同步：在主节点运行期间停止它，移走它的快照和 AOF，再启动它
{} is loading its data, so no primary serves{}
    {1} 正在加载数据，因此没有主节点提供服务{2}
Each line waits until the append-only file is whole
    每条命令都会等到 AOF 写完
To turn that file on, which a restart ignores unless you also keep the change as said below
    要开启 AOF（必须按下文保存这项修改，否则重启时不会读取它）
{}After CONFIG REWRITE it would not start, since a user of it has a quote
    {1}它有一个用户含有引号，执行 CONFIG REWRITE 后将无法启动
Give {} an aclfile and ask again, or take the quotes out of these users: {}
    请给 {1} 配置 aclfile 后重新检查，或者去掉这些用户中的引号：{2}
With them it would not start after any CONFIG REWRITE, which sentinels send too
    否则任何一次 CONFIG REWRITE（哨兵也会发送）之后，它都无法启动
`;
