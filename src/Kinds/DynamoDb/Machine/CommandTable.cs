using Quorate.Core;
using Quorate.DynamoDb.Machine.Expiry;
using Quorate.DynamoDb.Machine.Items;
using Quorate.DynamoDb.Machine.Keys;
using Quorate.DynamoDb.Machine.Shards;
using Quorate.DynamoDb.Machine.Sites;
using Quorate.DynamoDb.Machine.Tables;
using Quorate.DynamoDb.Machine.Transactions;

namespace Quorate.DynamoDb.Machine;

/// <summary>The first byte of a command. The numbers are stored in logs, so they are never reused.</summary>
internal enum CommandCode : byte
{
    CreateTable = 0x10,
    UpdateTable = 0x11,
    DeleteTable = 0x12,
    ActivateTable = 0x13,

    // A write that only deletes has a code of its own, so that the host can admit it without decoding it.
    WriteItem = 0x18,
    DeleteItem = 0x19,
    WriteBatch = 0x1A,
    DeleteBatch = 0x1B,

    TransactItems = 0x20,
    CopyCatalogue = 0x21,
    ResyncShards = 0x22,
    DeliverChanges = 0x23,
    TrimOutbox = 0x24,
    ReleaseOutbox = 0x25,

    ExpireItems = 0x30,

    AtSite = 0x40,
    TendSite = 0x41,
    MergeBatch = 0x42,
    DeliverRecords = 0x43,
    AtSiteInTerm = 0x44,
    PromiseTimes = 0x45,
    ClaimToken = 0x46,

    ChangeAccessKey = 0x50,
}

/// <summary>Decodes and classifies commands by their code.</summary>
internal static class CommandTable
{
    /// <summary>Reads a command's own fields. Returns null for an unknown code.</summary>
    public static TableCommand? Read(CommandCode code, ref ByteReader from) => code switch
    {
        CommandCode.ChangeAccessKey => ChangeAccessKey.Read(ref from),
        CommandCode.CreateTable => new CreateTable(TableDefinition.Read(ref from), from.Bool()),
        CommandCode.UpdateTable => new UpdateTable(TableDefinition.Read(ref from), from.Bool()),
        CommandCode.ExpireItems => ExpireItems.Read(ref from),
        CommandCode.DeleteTable => new DeleteTable(from.Natural()),
        CommandCode.ActivateTable => new ActivateTable(from.Natural(), from.Natural(), from.Bool()),
        CommandCode.WriteItem or CommandCode.DeleteItem => WriteItem.Read(ref from),
        CommandCode.WriteBatch or CommandCode.DeleteBatch => WriteBatch.Read(ref from),
        CommandCode.TransactItems => TransactItems.Read(ref from),
        CommandCode.CopyCatalogue => CopyCatalogue.Read(ref from),
        CommandCode.ResyncShards => new ResyncShards(from.ReadCount(int.MaxValue)),
        CommandCode.DeliverChanges => DeliverChanges.Read(ref from),
        CommandCode.TrimOutbox => new TrimOutbox(from.Natural()),
        CommandCode.ReleaseOutbox => new ReleaseOutbox(),
        CommandCode.AtSite or CommandCode.AtSiteInTerm => AtSite.Read(code, ref from),
        CommandCode.TendSite => TendSite.Read(ref from),
        CommandCode.MergeBatch => MergeBatch.Read(ref from),
        CommandCode.DeliverRecords => DeliverRecords.Read(ref from),
        CommandCode.PromiseTimes => PromiseTimes.Read(ref from),
        CommandCode.ClaimToken => ClaimToken.Read(ref from),
        _ => null,
    };

    /// <summary>True for commands that are admitted while the disk is nearly full.</summary>
    public static bool FreesSpace(ReadOnlySpan<byte> command) => CodeOf(command) switch
    {
        CommandCode.ChangeAccessKey or CommandCode.TendSite => true,
        CommandCode.DeleteTable or CommandCode.ActivateTable => true,
        CommandCode.CopyCatalogue or CommandCode.ResyncShards => true,
        CommandCode.TrimOutbox or CommandCode.ReleaseOutbox => true,
        CommandCode.DeleteItem or CommandCode.DeleteBatch or CommandCode.ExpireItems => true,

        // It may delete an index, enable TTL, or end the protection against deletion.
        CommandCode.UpdateTable => TableCommand.Decode(command) is UpdateTable update
            && update.Table.Indexes.All(static index => index.Id != 0),

        // A site needs these to confirm a deletion, and to drop the logged change that still has the item.
        CommandCode.PromiseTimes or CommandCode.DeliverRecords => true,
        CommandCode.MergeBatch => TableCommand.Decode(Unwrap(command)) is MergeBatch { Batch.MayUseReserve: true },
        _ => false,
    };

    /// <summary>True for commands that are refused over the quota.</summary>
    public static bool NeedsQuota(ReadOnlySpan<byte> command) => DecodeItemWrites(command) switch
    {
        WriteItem write => write.Request.NeedsQuota,
        TransactItems transaction => transaction.Writes.Any(static write => write.NeedsQuota),
        _ => TakesSpace(command),
    };

    /// <summary>True for commands that an alarm refuses. UpdateTable may delete an index.</summary>
    public static bool TakesSpace(ReadOnlySpan<byte> command) => CodeOf(command) switch
    {
        CommandCode.CreateTable or CommandCode.WriteItem or CommandCode.WriteBatch => true,
        CommandCode.TransactItems => TableCommand.Decode(Unwrap(command)) is not TransactItems transaction
            || transaction.Writes.Any(static write => write.TakesSpace),
        _ => false,
    };

    /// <summary>Decodes a client's write of items, also within a site's command. Returns null for any other.</summary>
    public static TableCommand? DecodeItemWrites(ReadOnlySpan<byte> command) => CodeOf(command) switch
    {
        CommandCode.WriteItem or CommandCode.DeleteItem or CommandCode.WriteBatch or CommandCode.DeleteBatch
            or CommandCode.TransactItems => TableCommand.Decode(Unwrap(command)),
        _ => null,
    };

    private static CommandCode CodeOf(ReadOnlySpan<byte> command) =>
        Unwrap(command) is [var code, ..] ? (CommandCode)code : 0;

    private static ReadOnlySpan<byte> Unwrap(ReadOnlySpan<byte> command) => command switch
    {
        [(byte)CommandCode.AtSite, ..] when command.Length > AtSite.HeaderBytes => command[AtSite.HeaderBytes..],
        [(byte)CommandCode.AtSiteInTerm, ..] when command.Length > AtSite.MaxHeaderBytes =>
            command[AtSite.MaxHeaderBytes..],
        _ => command,
    };
}
