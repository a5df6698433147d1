using Quorate.Amqp.Machine;
using Quorate.Doors.AccessKeys;
using Quorate.Doors.Common;
using Quorate.StateMachines.Common;

namespace Quorate.Amqp.Door.Sqs;

/// <summary>Serves <c>quorate sqs key</c>.</summary>
internal sealed class SqsKeyAdmin() : KeyTableAdmin("sqs", QueueQueries.AccessKeys)
{
    protected override async ValueTask<long> ChangeAsync(KindRequest request, AccessKeyChange change)
    {
        var batch = new BatchWriter(QueueQueries.DefaultHost, KvCaller.Member);
        batch.ChangeAccessKey(change);
        ReadOnlyMemory<byte> reply = await ProposeAsync(request, batch.Finish().ToArray()).ConfigureAwait(false);
        return new BatchReply(reply.Span).Next().Numbers switch
        {
            [(long)KeyChangeResult.Done, long time] => time,
            [(long)KeyChangeResult.Stale, _] => throw Outdated(),
            [(long)KeyChangeResult.TooMany, _] => throw TooMany(),
            _ => throw new KindCommandException("the keyspace refused the change"),
        };
    }
}
