using System.Text;
using Quorate.Core;

namespace Quorate.Redis.Machine;

/// <summary>Encodes a <see cref="DraftJob"/> that another member runs, and its results.</summary>
/// <remarks>
/// <code>
/// job      database u8 | protocol u8 | is a transaction bool | user text | its rights text, empty for all
///          | n x (is expanded bool | words)
/// results  replies bytes | database u8 | slot varint | has a script read bool | may have taken a job bool
///          | found varint | missed varint | n x (reason u8 | object text | place varint | context u8)
/// </code>
/// </remarks>
public static class DraftJobCodec
{
    /// <summary>Writes a job that watches no keys and tracks none.</summary>
    /// <param name="job">The job.</param>
    /// <param name="sent">Its commands before any EVALSHA became an EVAL. They spare the text of the scripts.</param>
    /// <param name="to">Gets the bytes.</param>
    public static void Write(DraftJob job, IReadOnlyList<Arguments> sent, ByteWriter to)
    {
        to.U8((byte)job.Database);
        to.U8((byte)job.Reply.Protocol);
        to.Bool(job.Watched is not null);
        WriteText(to, job.User.Name);
        WriteText(to, job.User.IsUnlimited ? "" : job.User.Rights);
        to.VarUInt((ulong)sent.Count);
        for (int i = 0; i < sent.Count; i++)
        {
            to.Bool(sent[i] != job.Commands[i]);
            sent[i].Write(to);
        }
    }

    /// <summary>Reads a job. Returns null if it is malformed, or if a script is unknown.</summary>
    /// <param name="bytes">What the reader reads. The job keeps them.</param>
    /// <param name="reader">The reader.</param>
    /// <param name="expand">Returns the EVAL for an EVALSHA, or null.</param>
    /// <param name="tryHold">See <see cref="DraftJob.TryHold"/>.</param>
    /// <param name="budgets">See <see cref="DraftJob.Budgets"/>.</param>
    public static DraftJob? Read(
        ReadOnlyMemory<byte> bytes, ref ByteReader reader, Func<Arguments, AccessUser, Arguments?> expand,
        Func<long, bool> tryHold, RedisBudgets budgets)
    {
        (int database, int protocol) = (reader.ReadCount(StateHead.Databases - 1), reader.U8());
        (bool isTransaction, string name, string rights) = (reader.Bool(), ReadText(ref reader), ReadText(ref reader));
        AccessUser user = rights.Length == 0 ? AccessUser.Open : AccessUser.Read(name, made: 0, version: 0, rights);
        var commands = new List<Arguments>();
        for (int left = reader.ReadCount(reader.Remaining); left > 0; left--)
        {
            (bool isExpanded, var words) = (reader.Bool(), new Arguments());
            if (!words.TryRead(bytes, ref reader) || CommandTable.Resolve(words)?.Takes(words.Count) != true
                || (isExpanded ? expand(words, user) : words) is not { } command)
            {
                return null;
            }

            commands.Add(command);
        }

        return reader.Failed ? null : new(commands, new(new ByteWriter()) { Protocol = protocol }, user)
        {
            Database = database,
            Watched = isTransaction ? [] : null,
            TryHold = tryHold,
            Budgets = budgets,
        };
    }

    /// <summary>Writes the results of a job that was read.</summary>
    public static void WriteResults(DraftJob job, ByteWriter to)
    {
        to.Bytes(job.Reply.Bytes.Written);
        to.U8((byte)job.DatabaseAfter);
        to.VarInt(job.Slot);
        to.Bool(job.HasScriptRead);
        to.Bool(job.MayHaveTakenJob);
        to.VarInt(job.Looks.Found);
        to.VarInt(job.Looks.Missed);
        to.VarUInt((ulong)job.Denials.Count);
        foreach (AccessDenial denial in job.Denials)
        {
            to.U8((byte)denial.Reason);
            WriteText(to, denial.Object);
            to.VarInt(denial.Place);
            to.U8((byte)denial.Context);
        }
    }

    /// <summary>Replaces the results of a job. Returns false if they are malformed, or if it lacks memory.</summary>
    public static bool TryReadResults(DraftJob job, ref ByteReader reader)
    {
        job.Clear();
        ReadOnlySpan<byte> replies = reader.Bytes();
        if (!job.TryHold(replies.Length)) { return false; }
        job.Reply.Bytes.Raw(replies);
        (job.DatabaseAfter, job.Slot, job.HasScriptRead) = (reader.U8(), (int)reader.VarInt(), reader.Bool());
        job.MayHaveTakenJob = reader.Bool();
        job.Looks = ((int)reader.VarInt(), (int)reader.VarInt());
        for (int left = reader.ReadCount(reader.Remaining); left > 0; left--)
        {
            job.Denials.Add(new(
                (AccessReason)reader.U8(), ReadText(ref reader), (int)reader.VarInt(), (CommandContext)reader.U8()));
        }

        return !reader.Failed;
    }

    private static void WriteText(ByteWriter to, string text) => to.Bytes(Encoding.Latin1.GetBytes(text));

    private static string ReadText(ref ByteReader reader) => Encoding.Latin1.GetString(reader.Bytes());
}
