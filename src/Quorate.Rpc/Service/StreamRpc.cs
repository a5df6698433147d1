using Google.Protobuf;
using Google.Protobuf.Reflection;

namespace Quorate.Rpc;

/// <summary>One RPC with a stream of responses, and perhaps of requests.</summary>
/// <param name="Path"><c>/package.Service/Method</c>.</param>
/// <param name="JsonPath">The gateway's path; null if it has none.</param>
/// <param name="Access">Who may call it.</param>
/// <param name="Parser">Reads a request.</param>
/// <param name="Handler">Serves it until it returns: null if all went well. Half-close by the caller does not stop it, the call's token does.</param>
internal sealed record StreamRpc(
    string Path,
    string? JsonPath,
    RpcAccess Access,
    MessageParser Parser,
    Func<RpcService, IRpcStream, RpcCall, ValueTask<RpcError?>> Handler)
{
    /// <inheritdoc cref="UnaryRpc.RequestType"/>
    public MessageDescriptor RequestType => Parser.ParseFrom(ByteString.Empty).Descriptor;

    /// <summary>True if a call with <c>hasleader</c> may begin during an election.</summary>
    public bool BeginsInElection { get; init; }

    /// <summary>True if a learner serves it.</summary>
    public bool AllowedOnLearner { get; init; }

    /// <inheritdoc cref="UnaryRpc.NeedsNoQuorum"/>
    public bool NeedsNoQuorum { get; init; }

    /// <inheritdoc cref="UnaryRpc.IsOfOneMember"/>
    public bool IsOfOneMember { get; init; }

    /// <summary>True if a member may send it again. What most streams begin ends with them.</summary>
    public bool IsRepeatable { get; init; } = true;

    /// <summary>Makes of a response the message that it stands for, if it was encoded beforehand.</summary>
    public Func<IMessage, IMessage> Decoded { get; init; } = static response => response;

    /// <inheritdoc cref="UnaryRpc.IsAboutKeys"/>
    public bool IsAboutKeys { get; init; }

    /// <inheritdoc cref="UnaryRpc.IsLimited"/>
    public bool IsLimited { get; init; }

    /// <summary>Creates the state with which a stream continues on another member; null if it cannot.</summary>
    public Func<ResumableStream>? NewResumable { get; init; }
}
