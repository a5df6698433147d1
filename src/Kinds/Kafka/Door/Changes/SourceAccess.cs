using Quorate.Core;
using Quorate.Kafka.Machine.Access;
using Quorate.StateMachines;
using Quorate.StateMachines.Common;

namespace Quorate.Kafka.Door.Changes;

/// <summary>Decides whether a consumer may read the keyspace whose changes a topic has.</summary>
internal static class SourceAccess
{
    /// <summary>Returns the user of the cluster that a client is, or null.</summary>
    /// <param name="kafka">The Kafka keyspace, in a view that has accepted the client's login.</param>
    /// <param name="caller">The client.</param>
    /// <remarks>The keyspace's own users mean nothing elsewhere, because its administrator names them.</remarks>
    public static ClusterUser? UserOf(IReadView kafka, in StreamCaller caller) =>
        !AuthQueries.State(kafka).IsEnabled ? null
        : caller.Password == StreamCaller.Certificate ? ClusterUsers.Find(kafka, caller.User)
        : ClusterUsers.FindQualified(kafka, caller.User);

    /// <summary>True if the source is open, or if the user may read all of its keys.</summary>
    public static bool Allows(IReadView source, ShardId shard, MachineKind kind, ClusterUser? user)
    {
        if (!kind.IsProtected(source)) { return true; }
        KvAuthState state = AuthQueries.State(source);
        bool isDefault = shard == ShardId.First;
        if (user is null || !(isDefault || state.TrustsCluster)) { return false; }

        // etcd has no empty key, so its ranges of all keys begin with the key 00.
        return new KvAccessCache().Find(source, state.Revision, isDefault ? user.Name : user.QualifiedName)
            ?.MayRead([0], [0]) == true;
    }
}
