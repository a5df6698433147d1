using System.Collections.Immutable;
using System.Text.Json;
using Quorate.Core;

namespace Quorate.Rpc.Transactions;

/// <summary>The routes below <c>/v1/messages</c>. Members send the numbers to each other.</summary>
internal enum MessageAction : byte
{
    Receive = 0,
    Reject = 1,
    Leave = 2,
}

/// <summary>A request to <c>/v1/messages</c>, which a member with the keyspace's first shard answers.</summary>
/// <param name="Action">Its route.</param>
/// <param name="Login">Its keyspace and its sender. The only condition of the part is the request's body.</param>
internal sealed record MessageQuestion(MessageAction Action, PlanQuestion Login)
{
    /// <summary>The first byte of the question.</summary>
    public const byte Mark = 24;

    private const int MaxBodyBytes = 256 * 1024;

    /// <summary>The keyspace's name.</summary>
    public string Keyspace => Login.Part.Keyspace;

    /// <summary>The request's body.</summary>
    public JsonElement Body => Login.Part.Conditions[0];

    /// <summary>Parses the fields that do not depend on the kind of keyspace.</summary>
    /// <exception cref="TransactionRefusedException">The body is malformed or too large.</exception>
    public static MessageQuestion Parse(MessageAction action, ReadOnlySpan<byte> bytes, TransactionCall call)
    {
        const string Name = "The request";
        if (bytes.Length > MaxBodyBytes)
        {
            throw new TransactionRefusedException(
                TransactionError.TooLarge($"{Name} is larger than {MaxBodyBytes >> 10} KiB."));
        }

        JsonElement body = RequestedTransaction.ReadJson(bytes);
        if (body.ValueKind != JsonValueKind.Object
            || RequestedTransaction.TextOf(body, "keyspace", Name) is not { } keyspace)
        {
            throw new TransactionRefusedException(
                TransactionError.Invalid($"{Name} must be a JSON object with a \"keyspace\"."));
        }

        // The kind trusts the login, so a password must not be compared with a stale view.
        PartCredentials credentials = RequestedTransaction.CredentialsOf(body, Name) ?? call.Credentials;
        var part = new RequestedPart(keyspace, [body], Operations: [], credentials);
        return new(action, new(Position: 0, part, Seed: 0, call.From, IsLinearizable: !credentials.IsAnonymous));
    }

    /// <summary>Reads another member's question; null if it is malformed.</summary>
    public static MessageQuestion? Decode(ReadOnlySpan<byte> bytes) =>
        bytes is [Mark, <= (byte)MessageAction.Leave, PlanQuestion.Mark, ..]
        && PlanQuestion.Decode(bytes[2..]) is { Part.Conditions: [{ ValueKind: JsonValueKind.Object }] } login
            ? new((MessageAction)bytes[1], login)
            : null;

    /// <summary>Writes it for another member.</summary>
    public ReadOnlyMemory<byte> Encode()
    {
        var writer = new ByteWriter();
        writer.U8(Mark);
        writer.U8((byte)Action);
        writer.Raw(Login.Encode().Span);
        return writer.WrittenMemory;
    }

    /// <summary>Refuses a field that neither the route nor the kind has.</summary>
    /// <exception cref="TransactionRefusedException">A field is unknown.</exception>
    public void CheckFields(ImmutableArray<string> ofKind)
    {
        string[] own = Action == MessageAction.Reject
            ? ["receipt", "reason"]
            : [.. ofKind, "consumer", "cursor", "max", "waitMs"];
        RequestedTransaction.CheckFields(Body, "The request", ["keyspace", .. own, "token", "user", "password"]);
    }
}
