using System.Text;
using Quorate.Core;

namespace Quorate.Redis.Machine;

/// <summary>What one shard does in a transaction across shards.</summary>
/// <remarks>
/// <code>
/// part      format u8, 2 if strict | last slot varuint | RESP3 bool | origin varuint | user | steps to the end
/// user      name bytes | made varuint | rules bytes, empty if unlimited | is looked up bool | is new bool
/// results   n varuint, n replies of PUBLISH varuint | the replies of the commands in RESP
/// </code>
/// The part carries its user's rules, so that a script is refused the same commands in the trial and at Settle.
/// </remarks>
/// <param name="lastSlot">See <see cref="CommandBatch.LastSlot"/>.</param>
public sealed class RedisPart(int lastSlot)
{
    /// <summary>Precedes the level's mark if the part may cause keyspace events, or follows waiting messages.</summary>
    internal const long MessagesMark = long.MaxValue - 2;

    private const byte Format = 1;
    private const byte StrictFormat = 2;

    /// <summary>See <see cref="CommandBatch.LastSlot"/>.</summary>
    public int LastSlot => lastSlot;

    /// <summary>2 or 3.</summary>
    public int Protocol { get; init; } = 2;

    /// <summary>
    /// True if an error reply aborts the transaction, and a condition takes an integer for its text. It needs the level
    /// <see cref="FeatureLevel.StableTransactionIds"/>.
    /// </summary>
    public bool IsStrict { get; init; }

    /// <summary>See <see cref="CommandBatch.Origin"/>.</summary>
    public ulong Origin { get; init; }

    /// <summary>The conditions and the operations. All conditions are checked first.</summary>
    public List<PartStep> Steps { get; } = [];

    internal (string Name, ulong Made, string Rules) User { get; private set; } = ("", 0, "");

    internal bool IsUserLookedUp { get; private set; }

    internal bool IsUserNew { get; private set; }

    /// <summary>True if a part can have this command.</summary>
    public static bool Takes(CommandSpec spec) => Confinement.ObjectionTo(spec) is null;

    /// <summary>True if a part cannot lock the keys of a command, because a pattern finds them.</summary>
    public static bool ReadsUnnamedKeys(CommandSpec spec, Arguments words) => KeyLocks.HasPatterns(spec, words);

    /// <summary>The hash by which EVALSHA names a script.</summary>
    public static string HashOfScript(ReadOnlySpan<byte> script) => ScriptBook.HashOf(script);

    /// <summary>The database that is selected after a command.</summary>
    public static int DatabaseAfter(Arguments words, int database) =>
        words.Count == 2 && Ascii.EqualsIgnoreCase(words[0], "SELECT"u8)
        && Numbers.TryInteger(words[1], out long selected) && selected is >= 0 and < StateHead.Databases
            ? (int)selected
            : database;

    /// <summary>The replies of a part's commands, one after the other.</summary>
    public static ReadOnlyMemory<byte> RepliesIn(ReadOnlyMemory<byte> results)
    {
        ReadReceivers(results.Span, out int length);
        return results[length..];
    }

    /// <summary>True if subscribers must get messages of a part's shard before its results are returned.</summary>
    public static bool HasMessages(ReadOnlySpan<byte> results) =>
        ReadReceivers(results, out _).Exists(static number => PartLevel.Of(number) is null);

    /// <summary>True if a prepared payload is such a part or a <see cref="DraftedPart"/>.</summary>
    public static bool IsPart(ReadOnlySpan<byte> payload) =>
        payload is [Format or StrictFormat or DraftedPart.Format, ..];

    /// <summary>Names the sender. Without one, the part may do everything.</summary>
    /// <param name="user">The sender's user.</param>
    /// <param name="isLookedUp">True for the shard that stores the users, which checks the current rights.</param>
    /// <param name="isNew">True if the sender has shown no password.</param>
    public void SetUser(AccessUser user, bool isLookedUp, bool isNew) =>
        (User, IsUserLookedUp, IsUserNew) = ((user.Name, user.Made, RulesOf(user)), isLookedUp, isNew);

    /// <summary>Writes the part for Prepare or Decide.</summary>
    public ReadOnlyMemory<byte> Encode()
    {
        var to = new ByteWriter();
        to.U8(IsStrict ? StrictFormat : Format);
        to.VarUInt((ulong)lastSlot);
        to.Bool(Protocol == 3);
        to.VarUInt(Origin);
        to.Bytes(Encoding.Latin1.GetBytes(User.Name));
        to.VarUInt(User.Made);
        to.Bytes(Encoding.Latin1.GetBytes(User.Rules));
        to.Bool(IsUserLookedUp);
        to.Bool(IsUserNew);
        foreach (PartStep step in Steps) { step.Write(to); }
        return to.WrittenMemory;
    }

    /// <summary>Reads a part. Returns null if it is malformed.</summary>
    internal static RedisPart? Decode(ReadOnlyMemory<byte> bytes)
    {
        var reader = new ByteReader(bytes.Span);
        byte format = reader.U8();
        if (format is not (Format or StrictFormat)) { return null; }
        var part = new RedisPart(reader.ReadCount(SlotRange.Count))
        {
            IsStrict = format == StrictFormat,
            Protocol = reader.Bool() ? 3 : 2,
            Origin = reader.VarUInt(),
            User = (
                Encoding.Latin1.GetString(reader.Bytes()), reader.VarUInt(), Encoding.Latin1.GetString(reader.Bytes())),
            IsUserLookedUp = reader.Bool(),
            IsUserNew = reader.Bool(),
        };
        while (reader.Remaining > 0 && !reader.Failed)
        {
            if (PartStep.Read(bytes, ref reader) is not { } step) { return null; }
            part.Steps.Add(step);
        }

        return reader.Failed ? null : part;
    }

    internal static string RulesOf(AccessUser? user) => user is null or { IsUnlimited: true } ? "" : user.Rights;

    internal static List<long> ReadReceivers(ReadOnlySpan<byte> results, out int length)
    {
        var reader = new ByteReader(results);
        var receivers = new List<long>();
        for (int left = reader.ReadCount(reader.Remaining); left > 0; left--) { receivers.Add((long)reader.VarUInt()); }
        length = reader.Offset;
        return receivers;
    }

    internal static void WriteResults(ByteWriter results, List<long> receivers, ReadOnlySpan<byte> replies)
    {
        results.VarUInt((ulong)receivers.Count);
        foreach (long count in receivers) { results.VarUInt((ulong)count); }
        results.Raw(replies);
    }
}
