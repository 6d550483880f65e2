// The findings of lockstep-doctor about sentinels, in Chinese. sentences.js explains the form.

export default String.raw`
The sentinels do not know of each other
    哨兵之间互不知晓
Start those that do not answer, each with the configuration file that it wrote
    请启动没有响应的哨兵，每个都使用它自己写过的配置文件
Do not reset a sentinel now: without a primary to ask, it would forget the replicas for good
    现在不要重置哨兵：没有主节点可以询问，它会永远忘记各个副本
If they are gone for good, start new ones instead, and have the others forget the old ones
    如果它们不会再回来，请启动新的哨兵，并让其他哨兵忘记旧的
See whether they reach each other, log in at each other, and are as many as their quorum
    请确认它们能互相连接、互相登录，并且数量达到 quorum
the sentinels could not agree to a failover: {}
    哨兵无法就故障转移达成一致：{1}
When the primary dies, no failover begins
    主节点宕机后不会发生故障转移
A failover needs a majority of all that are counted, the dead ones too
    故障转移需要多数哨兵同意，已宕机的也计入总数
Start it, or see why it is not reached from here
    请启动它，或查明为什么从这里访问不到它
{} names another primary, {}
    {1} 认定的主节点是另一台：{2}
Applications that ask it write to that one, and lose these writes
    询问它的应用会写入那台服务器，这些写入会丢失
If it lasts longer than a failover, it is cut off from the other sentinels: see whether they reach each other
    如果持续时间超过一次故障转移，说明它与其他哨兵断开了：请确认它们能互相连接
{} has doubts about the primary: {}
    {1} 认为主节点有问题：{2}
If most sentinels have them, a failover begins
    如果多数哨兵都是如此，就会开始故障转移
See whether it reaches the primary, and has its password (auth-pass)
    请确认它能连上主节点，并且有正确的密码（auth-pass）
the sentinels count {} that do not exist any more
    哨兵列表里还有 {1} 个已不存在的哨兵
It counts as a voter and never votes
    它计入总数，却从不投票
With too few votes no failover begins
    票数不足时不会发生故障转移
If its users come from an aclfile, add the permission there too
    如果它的用户来自 aclfile，请在该文件中也加上这项权限
One that cannot names an old primary after its restart, or does not start
    不能写的哨兵重启后会给出旧的主节点，或者无法启动
It answers with an error if it cannot (Redis 6.2 only logs that)
    写不了的会返回错误（Redis 6.2 只记入日志）
there {}
    只有 {1}
When one machine dies, no majority is left to agree on a failover
    一台机器宕机后，剩下的哨兵不足多数，无法完成故障转移
Have three or more, each on a machine of its own
    请使用三个或更多哨兵，各在一台机器上
Whether and when a failover begins depends on which sentinel notices first
    故障转移是否发生、何时发生，取决于哪个哨兵先发现故障
When the primary dies, no replica takes over for that long, and all writes wait or fail
    主节点宕机后，这么长的时间内没有副本接管，所有写入都会等待或失败
After a failover it may connect to the new primary only a second later, and think that it is down
    故障转移后，它可能一秒之后才连上新的主节点，从而误以为对方已宕机
A slow command or a full disk does the same
    慢命令或磁盘写满也有同样的后果
That causes a needless failover, which may lose writes
    这会引起不必要的故障转移，可能丢失写入
It takes no part in a failover until it has been quiet for 30 s
    在平稳运行 30 秒之前，它不参与故障转移
Look for a machine that is suspended or overloaded, or whose clock is set in steps
    请检查机器是否被挂起、负载过高，或者时钟被跳变式地校正
That address leads every other machine to itself: no application there finds the primary
    这个地址在其他机器上指向那台机器自己：那里的应用找不到主节点
In its file: sentinel monitor {} ADDRESS_THAT_ALL_REACH PORT QUORUM
    在它的配置文件中写入：sentinel monitor {1} ADDRESS_THAT_ALL_REACH PORT QUORUM
They also forget each server that does not answer now
    它们也会忘记现在没有响应的每台服务器
If it is gone for good, ask again when the primary and all sentinels answer: only then can they safely forget it
    如果它不会再回来，请等主节点和所有哨兵都有响应时再检查：只有那时才能安全地让哨兵忘记它
If it is gone for good, have the sentinels forget all that does not answer, one after the other
    如果它不会再回来，请让哨兵逐个忘记所有没有响应的服务器
A former primary that comes back after that stays a second primary
    此后再回来的旧主节点会一直是第二个主节点
{} never votes: its user {}, which the other sentinels log in with, may not ask it for a vote
    {1} 从不投票：其他哨兵用来登录它的用户 {2} 无权向它请求投票
it is not known whether the sentinels can write their configuration files
    无法确认哨兵能否写配置文件
To have each one write its file, over any edits by hand
    如果要让每个哨兵写一次配置文件（手工修改的内容会被覆盖）
is only 1 sentinel
    1 个哨兵
are only 2 sentinels
    2 个哨兵
the sentinels differ in {}: {}
    各哨兵的 {1} 不同：{2}
{} takes a primary for dead too {}: down-after-milliseconds is {}
    {1} 判定主节点宕机的时间太{2}：down-after-milliseconds 为 {3}
{} is in TILT: its clock jumped, or it stood still
    {1} 处于 TILT 模式：时钟发生了跳变，或者进程停顿过
{} names a loopback address as the primary: {}:{}
    {1} 给出的主节点是回环地址：{2}:{3}
`;
