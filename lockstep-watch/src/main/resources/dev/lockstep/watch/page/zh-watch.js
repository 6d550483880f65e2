// The findings about backups, and the findings and alarms that watch makes itself, in Chinese. sentences.js explains the form.

export default String.raw`
{} has no sound moment
    {1} 中没有可恢复的时刻
A restore would lack the application's latest writes
    恢复出的数据会缺少应用最近的写入
the source of the backup is a copy, and its {} has stopped
    备份的源端是一个同步目标，而它的 {1} 已停止
Start it again
    请重新启动它
If the copy has ended for good, delete the keys that begin with {} there
    如果同步已永久结束，请在那里删除以 {1} 开头的键
{} marks the backup as stale, and cannot be read
    {1} 表明备份已过时，但该文件无法读取
Read the log of lockstep backup
    请查看 lockstep backup 的日志
Its first moment comes once every shard has sent a snapshot
    每个分片都发来快照之后，才会有第一个时刻
the last sound moment in {} is {}, which is in the future
    {1} 中最近的可恢复时刻是 {2}，这是未来的时间
Nobody would notice if the backup stopped
    即使备份停止，也不会有人发现
Correct the clock of the machine that runs lockstep backup, and let it take a new moment
    请校正运行 lockstep backup 的机器的时钟，再让它记录一个新的时刻
{}, and {}
    {1}，并且 {2}
the uploaded copy of {} {}
    {1} 的已上传备份 {2}
The loss of this machine would cost all that the copy lacks
    这台机器一旦丢失，尚未上传的内容都会丢失
Mend the program of --after; the log of lockstep backup has its output
    请修复 --after 指定的程序，它的输出在 lockstep backup 的日志里
If you upload no more, delete the file .uploaded in the folder
    如果不再上传，请删除目录中的 .uploaded 文件
{} (and {} more like this)
    {1}（另有 {2} 处同类问题）
The moments that need such a file cannot be restored
    依赖这些文件的时刻无法恢复
Take the files from another copy of the backup
    请从另一份备份中取回这些文件
This line lists them
    下面的命令会列出它们
has no moment
    没有任何时刻
reaches up to {}
    截至 {1}
there is no backup in {}
    {1} 中没有备份
Start lockstep backup with this folder as --dir, or name the folder that it has
    请以这个目录作为 --dir 启动 lockstep backup，或者改为指定它实际使用的目录
Check the folder's disk
    请检查该目录所在的磁盘
Run this command as the user of lockstep backup, and with the same release or a later one
    请以 lockstep backup 的用户运行本命令，并使用相同或更新的版本
Data that is deleted by mistake or lost with its servers cannot be restored
    误删或随服务器丢失的数据无法恢复
the last sound moment in {} is {} old
    {1} 中最近的可恢复时刻已是 {2} 之前
A restore would lack all that was written since {}
    恢复后会缺少 {1} 之后的全部写入
Start lockstep backup again, or remove the cause that its log names
    请重新启动 lockstep backup，或排除其日志指出的原因
If it runs only at intervals, raise --backup-age
    如果它只是定期运行，请调大 --backup-age
{} s
    {1} 秒
{} min
    {1} 分钟
{} h
    {1} 小时
{} days
    {1} 天
the command did not end within {} s
    命令没有在 {1} 秒内结束
the command ended with exit code {}
    命令以退出码 {1} 结束
{} others are waiting
    另有 {1} 条在等待
watch is ending
    watch 正在退出
the copy {}
    同步任务 {1}
{} makes no progress: {}
    {1} 没有进展：{2}
The target gets no new writes
    目标端收不到新的写入
If the spool fills up, everything must be copied again
    如果 spool 写满，就必须重新全量同步
Remove the cause
    请排除原因
The copy then goes on by itself
    之后同步任务会自行继续
{} is {} s behind its source
    {1} 落后源端 {2} 秒
Readers of the target get old data
    从目标端读到的是旧数据
If the source is lost now, the target lacks the latest writes
    如果源端现在丢失，目标端会缺少最近的写入
Raise or remove the copy's --rate, and check the load of the target and of the network
    请调大或去掉同步任务的 --rate，并检查目标端和网络的负载
{} of {} keys of {} differ from the source{}
    {3} 的 {2} 个键中有 {1} 个与源端不一致{4}
{}, such as {}
    {1}，例如 {2}
The target is no true copy
    目标端与源端不一致
Another client may write to it, or it may evict keys
    可能有其他客户端在写入目标端，或者目标端在淘汰键
Run lockstep verify with the copy's --from and --to
    请用同步任务的 --from 和 --to 运行 lockstep verify
It names each key that differs
    它会列出每个不一致的键
the comparisons of {} keep failing{}
    {1} 的校验连续失败{2}
Nobody would notice if the target differed from the source
    即使目标端与源端不一致，也无法发现
Remove the cause, which the copy's log names
    请排除同步任务的日志指出的原因
The copy tries again within five minutes
    同步任务会在五分钟内重试
{} does not answer at {}
    {1} 没有响应，地址是 {2}
If the copy has stopped, the target gets no new writes
    如果同步任务已停止，目标端就收不到新的写入
Read the copy's log, and start it again
    请查看同步任务的日志，然后重新启动它
It continues where it was
    它会从中断处继续
member {} of {}
    {2} 的成员 {1}
+ member {}: {}
    成员 {1}：{2}
{} is there twice, once at {}
    {1} 重复出现，其中一个在 {2}
the sync at {} does not fit the members of {}
    {1} 上的 sync 与 {2} 的成员不匹配
Some slots may get no new writes at the target, and a cut-over needs every member
    目标端的部分槽可能收不到新的写入，而且割接需要每个成员都在
Run each member once, all with the same number of members
    请让每个成员只运行一份，并使用相同的成员总数
Give watch the address of each under one name
    请用同一个名称把每个成员的地址告诉 watch
{} has not answered for a minute
    {1} 已有一分钟没有响应
its answer is not that of a sync
    它的响应不是来自 sync
its host name does not resolve
    它的主机名无法解析
it wants a token
    它要求提供令牌
Give watch the same --token-file as the copy
    请给 watch 指定与同步任务相同的 --token-file
it answers with status {}, expected the --listen address of a sync
    它返回状态码 {1}，这里应当是 sync 的 --listen 地址
Watch sees a failover there only if the run_id changes, and cannot tell it from a restart
    在这里，只有 run_id 变化时 watch 才能发现故障转移，而且无法与重启区分
It does not see what a failover loses
    它看不到故障转移丢失了什么
Watch cannot see a failover there, since the endpoint shows neither a history nor a run_id
    该端点既不提供复制历史，也不提供 run_id，所以 watch 无法发现故障转移
It sees only whether the endpoint answers
    它只能看到端点是否响应
its answer timed out
    它的响应超时
+ the uploaded copy of {} has no moment{}
    {1} 的已上传备份没有任何时刻{2}
+ the uploaded copy of {} reaches up to {}
    {1} 的已上传备份只到 {2}
this alarm ends, which does not mean that the data is back: {}
    这条告警到此结束，但不表示数据已经恢复：{1}
this is a test, and nothing is wrong
    这是一条测试告警，没有任何问题
{} through the proxy {}
    {1}（经代理 {2}）
it cannot be reached{} ({}: {})
    无法连接{1}（{2}: {3}）
it gave no answer{} ({})
    没有响应{1}（{2}）
{} and code {}
    {1}，错误码 {2}
{}, and did not confirm the message
    {1}，但没有确认收到消息
Name its form: --alarm {}=URL
    请指定它的格式：--alarm {1}=URL
it answered with status {}
    它返回状态码 {1}
the call ended with {}
    调用失败：{1}
the primary {} answers again
    主节点 {1} 恢复响应
after a failover or a restart, {}
    发生故障转移或重启之后，{1}
{}another primary answers at {}
    {1}在 {2} 响应的已是另一个主节点
{}, which stopped answering
    {1}，后者已停止响应
the new primary is {}, in place of {}
    新的主节点是 {1}，接替了 {2}
No outage was measured
    没有测得写入中断
The outage lasted {} s
    写入中断 {1} 秒
{}, but none from before {}
    {1}，但 {2} 之前的都没有丢失
At least {} bytes of writes are lost{}
    至少丢失 {1} 字节的写入{2}
What is lost is not known
    无法确定丢失了什么
Writes from before {} are kept, and later ones may be lost
    {1} 之前的写入已保留，之后的可能丢失
watch has not been able to examine the deployment for more than a minute
    watch 已超过一分钟无法检查该部署
Its findings are old, and a new problem raises no alarm
    检查结果已过时，新的问题也不会触发告警
Read the log of watch, and check its load
    请查看 watch 的日志和负载
Run lockstep doctor to see the present state
    运行 lockstep doctor 可以查看当前状态
{} nodes take their cluster to be down
    {1} 个节点认为集群不可用
its INFO does not count its keys
    它的 INFO 不提供键数
{} keys became {}
    键数从 {1} 变为 {2}
1 key became {}
    键数从 1 变为 {1}
more than half of the memory is gone, and {}
    内存占用减少了一半以上，{1}
at least {} writes are lost, and {}
    至少丢失 {1} 次写入，{2}
primary {} was flushed
    主节点 {1} 被清空了
primary {} came back from a restart without its latest data
    主节点 {1} 重启后缺少最新的数据
primary {} took over without the latest data
    主节点 {1} 接管时缺少最新的数据
primary {} lost its data while watch was not running
    主节点 {1} 在 watch 未运行期间丢失了数据
Its replicas follow it, so they lose the same
    它的副本会跟着丢失同样的数据
Applications miss that data, or read older values
    应用会读不到这些数据，或者读到旧值
If you have a backup, restore {} or an earlier moment (docs/backup.md)
    如果有备份，请恢复到 {1} 或更早的时刻（docs/backup.zh-CN.md）
This finding stays for a day
    这条结果会保留一天
To end it sooner, start watch with --accept {}
    如果要提前结束，请在启动 watch 时加上 --accept {1}
it has waited for a day
    已经等待了一天
a newer one replaces it
    已被更新的告警取代
replica {} is {} s behind its primary, and lacks {} bytes
    副本 {1} 落后主节点 {2} 秒，缺少 {3} 字节
It serves old data
    它提供的是旧数据
If it takes over now, the writes of that time are lost
    如果现在由它接管，这段时间的写入会丢失
Check the network between the two, and the load of the replica
    请检查两者之间的网络和副本的负载
If the lag is normal there, raise --replica-lag
    如果这样的延迟属于正常，请调大 --replica-lag
replica {} is gone: its primary has not listed it since {}
    副本 {1} 已消失：自 {2} 起主节点没有再列出它
Start it, or a new replica in its place
    请启动它，或用新的副本代替它
Else this finding stays for a day
    否则这条结果会保留一天
If you have removed it, start watch with --accept {}
    如果是你移除了它，请在启动 watch 时加上 --accept {1}
it restarted at {}, and does not show whether its files had its last changes
    它在 {1} 重启，无法看出它的文件是否包含最后的修改
+ no primary answers: {}, {}
    没有主节点响应：{1}，{2}
the slots of primary {} went to other shards without their keys
    主节点 {1} 的槽位转给了其他分片，键却没有迁过去
`;
