using System.Collections.Immutable;
using Quorate.Core;
using Quorate.Doors.Common;
using Quorate.Doors.Dashboard;
using Quorate.Doors.Host;
using Quorate.Doors.Safety;

namespace Quorate.Rpc;

/// <summary>What the administration adds to the client port.</summary>
/// <param name="Calls">Its unary RPCs.</param>
/// <param name="Streams">Its streaming RPCs.</param>
/// <param name="Open">Creates the administration's handlers for one keyspace.</param>
internal sealed record Administration(
    ImmutableArray<UnaryRpc> Calls, ImmutableArray<StreamRpc> Streams, Func<ServedKeyspace, IAdminService> Open);

/// <summary>What the client port asks of the administration of a keyspace.</summary>
internal interface IAdminService
{
    /// <summary>Hashes and compares the passwords of the keyspace's users.</summary>
    Passwords Passwords { get; }

    /// <summary>Identifies the caller of an RPC that needs no quorum, or says why it is refused.</summary>
    ValueTask<(RpcCall Call, RpcError? Error)> IdentifyAsync(RpcCall call);

    /// <summary>Checks the password of a user of the cluster. Only for the default keyspace.</summary>
    ValueTask<(UserRights? Rights, RpcError? Error)> LoginAsync(string name, string password, CancellationToken stop);

    /// <summary>Answers another member's question to the client port. Only for the default keyspace.</summary>
    ValueTask<ShardAnswer> AnswerAsync(ShardId shard, ReadOnlyMemory<byte> question, CancellationToken stop);

    /// <summary>A recent safety verdict. It is unknown if the facts take longer than the time given.</summary>
    Task<SafetyVerdict> SafetyAsync(TimeSpan wait);

    /// <summary>Starts the background work, until the result is disposed of. Only for the default keyspace.</summary>
    IAsyncDisposable Start();
}
