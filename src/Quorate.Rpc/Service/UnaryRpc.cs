using Google.Protobuf;
using Google.Protobuf.Reflection;

namespace Quorate.Rpc;

/// <summary>One unary RPC: where it is, over gRPC and over JSON, and what serves it.</summary>
/// <param name="Path"><c>/package.Service/Method</c>.</param>
/// <param name="JsonPath">The gateway's path; null if it has none.</param>
/// <param name="Access">Who may call it.</param>
/// <param name="Parser">Reads the request.</param>
/// <param name="Handler">Serves it; takes the message that <paramref name="Parser"/> made.</param>
internal sealed record UnaryRpc(
    string Path,
    string? JsonPath,
    RpcAccess Access,
    MessageParser Parser,
    Func<RpcService, IMessage, RpcCall, ValueTask<RpcResult>> Handler)
{
    /// <summary>The request's type, for reading JSON. It is slow to build, so a start must not use it.</summary>
    public MessageDescriptor RequestType => Parser.ParseFrom(ByteString.Empty).Descriptor;

    /// <summary>An older path of the gateway that is served too; null if there is none.</summary>
    public string? OldJsonPath { get; init; }

    /// <summary>Who may send that request, if some may be sent by more than <see cref="Access"/> says.</summary>
    public Func<IMessage, RpcAccess>? AccessOf { get; init; }

    /// <summary>True if it is served without a quorum, and so accepts a password in place of a token.</summary>
    public bool NeedsNoQuorum { get; init; }

    /// <summary>True if it changes nothing, so that a member may send it to another one again.</summary>
    public bool OnlyReads { get; init; }

    /// <summary>True if it concerns the member that is called, so that it is never forwarded.</summary>
    public bool IsOfOneMember { get; init; }

    /// <summary>True if it is about the keys of an etcd keyspace. A keyspace of another kind refuses it.</summary>
    public bool IsAboutKeys { get; init; }

    /// <summary>True if the keyspace's limits apply. Keep-alives, health and administration are exempt.</summary>
    public bool IsLimited { get; init; }

    /// <summary>True if a call takes its lease's place in a queue, and waits until that place is the first.</summary>
    public bool Queues { get; init; }
}
