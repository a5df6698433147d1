using Google.Protobuf;
using Quorate.Core;
using Quorate.FrontDoors.Etcd.Protos;
using Quorate.StateMachines.Common;
using Quorate.StateMachines.KeyValue;

namespace Quorate.Rpc;

/// <summary>Translates the replies that keyspaces of all kinds and the cluster's records give.</summary>
internal static class SharedMessages
{
    public static IMessage ToMessage(KvReply reply, ResponseHeader header) => reply switch
    {
        KvReply.Alarm alarm => ToMessage(alarm.Alarms, header),
        KvReply.Keyspace keyspace =>
            new KeyspaceResponse { Header = header, Shard = keyspace.Shard, QuotaBytes = keyspace.QuotaBytes },
        KvReply.Member member => new MemberAddResponse { Header = header, Member = new Member { ID = member.Id } },
        _ => throw Invariant.Unreachable(reply),
    };

    public static AlarmResponse ToMessage(IEnumerable<KvAlarm> alarms, ResponseHeader header)
    {
        var response = new AlarmResponse { Header = header };
        foreach (KvAlarm alarm in alarms)
        {
            response.Alarms.Add(new AlarmMember { MemberID = alarm.Member, Alarm = (AlarmType)alarm.Type });
        }

        return response;
    }
}
