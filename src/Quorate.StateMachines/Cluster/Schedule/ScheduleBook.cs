using System.Collections.Immutable;
using Quorate.Core;
using Quorate.StateMachines.KeyValue;

namespace Quorate.StateMachines.Cluster;

/// <summary>
/// Stores the backup schedule in the cluster group, and encodes its commands. The reply to a command is the state after
/// it. Schedule.md has the formats.
/// </summary>
public static class ScheduleBook
{
    private const byte Format = 1;

    private enum StepKind : byte
    {
        Configure = 1,
        Clear = 2,
        Request = 3,
        Claim = 4,
        Renew = 5,
        Succeed = 6,
        Fail = 7,
        Pruned = 8,
    }

    private static ReadOnlySpan<byte> Key => [0x1B];

    /// <summary>Reads the schedule from the store of the cluster group.</summary>
    public static ScheduleState Read(IStoreReader store)
    {
        ArgumentNullException.ThrowIfNull(store);
        return store.TryGet(Key, out ReadOnlySpan<byte> value) ? Decode(value) : ScheduleState.None;
    }

    /// <summary>Reads the record, or the reply to a command.</summary>
    public static ScheduleState Decode(ReadOnlySpan<byte> bytes)
    {
        var reader = new ByteReader(bytes);
        byte format = reader.U8();
        var state = new ScheduleState
        {
            Location = reader.Text(),
            Interval = reader.VarInt(),
            Keep = reader.ReadCount(ScheduleRules.MaxBackups),
            SetAt = reader.VarInt(),
            Since = new(reader.VarInt(), reader.VarInt()),
            Wait = reader.VarInt(),
            IsRequested = reader.Bool(),
            Attempts = reader.VarInt(),
            Failures = reader.VarInt(),
            Running = ReadAttempt(ref reader),
            LastSuccess = ReadAttempt(ref reader),
            LastFailure = ReadAttempt(ref reader),
            Retained = ReadIds(ref reader),
            Obsolete = ReadIds(ref reader),
            Inconsistency = reader.Remaining > 0 ? reader.Text() : "",
            IsEncrypted = reader.Remaining > 0 && reader.Bool(),
            AllowsUnencrypted = reader.Remaining > 0 && reader.Bool(),
            Periods = ReadPeriods(ref reader),
        };
        Invariant.Holds(reader.AtEnd && format == Format, $"the schedule has {bytes.Length} bytes, format {format}");
        return state;
    }

    /// <summary>The command for a step.</summary>
    public static ReadOnlyMemory<byte> Encode(ScheduleStep step)
    {
        var writer = new ByteWriter();
        writer.U8(KvCommand.Format);
        writer.U8((byte)KvCommand.Kind.BackupSchedule);
        switch (step)
        {
            case ScheduleStep.Configure set:
                Begin(StepKind.Configure, set.Location);
                writer.VarInt(set.Interval);
                writer.VarUInt((ulong)set.Keep);
                writer.VarInt(set.Time);
                WriteOptions(writer, set.Encrypts, set.AllowsUnencrypted, set.Periods);
                break;
            case ScheduleStep.Clear:
                Begin(StepKind.Clear, "");
                break;
            case ScheduleStep.Request:
                Begin(StepKind.Request, "");
                break;
            case ScheduleStep.Claim claim:
                Begin(StepKind.Claim, claim.Location);
                writer.Text(claim.Id);
                writer.Text(claim.Member);
                writer.VarInt(claim.Lease);
                writer.VarInt(claim.Time);
                if (claim.Encrypts) { writer.Bool(true); }
                break;
            case ScheduleStep.Renew renew:
                Begin(StepKind.Renew, renew.Id);
                break;
            case ScheduleStep.Succeed done:
                Begin(StepKind.Succeed, done.Id);
                writer.VarInt(done.Bytes);
                if (done.Inconsistency.Length > 0) { writer.Text(done.Inconsistency); }
                break;
            case ScheduleStep.Fail fail:
                Begin(StepKind.Fail, fail.Id);
                writer.Text(fail.Error);
                writer.VarInt(fail.Time);
                break;
            case ScheduleStep.Pruned pruned:
                Begin(StepKind.Pruned, pruned.Id);
                writer.Texts(pruned.Gone);
                writer.Text(pruned.Error);
                break;
            default:
                throw Invariant.Unreachable(step);
        }

        return writer.WrittenMemory;

        void Begin(StepKind kind, string subject)
        {
            writer.U8((byte)kind);
            writer.Text(subject);
        }
    }

    /// <summary>Applies a command if it is about the schedule. A malformed or early one changes nothing.</summary>
    internal static bool TryApply(in CommittedCommand command, IStoreWriter store, ByteWriter reply)
    {
        if (command.Payload is not [KvCommand.Format, (byte)KvCommand.Kind.BackupSchedule, .. var body])
        {
            return false;
        }

        ScheduleState before = Read(store);
        ScheduleState after = command.Level >= FeatureLevel.BackupSchedule && ReadStep(body, command.Level) is { } step
            ? ScheduleRules.Apply(before, step, new(command.StampedAt.UnixMilliseconds, command.Clock))
            : before;
        Write(reply, after);
        if (!ReferenceEquals(before, after)) { store.Put(Key, reply.Written); }
        return true;
    }

    private static ScheduleStep? ReadStep(ReadOnlySpan<byte> body, int level)
    {
        var reader = new ByteReader(body);
        (var kind, string subject) = ((StepKind)reader.U8(), reader.Text());
        bool knowsKeys = level >= FeatureLevel.EncryptedSchedules;
        ScheduleStep? step = kind switch
        {
            StepKind.Configure => new ScheduleStep.Configure(
                subject, reader.VarInt(), reader.ReadCount(ScheduleRules.MaxBackups), reader.VarInt())
            {
                Encrypts = knowsKeys && reader.Remaining > 0 && reader.Bool(),
                AllowsUnencrypted = level >= FeatureLevel.PlaintextSchedules && reader.Remaining > 0 && reader.Bool(),
                Periods = level >= FeatureLevel.BackupPeriods ? ReadPeriods(ref reader) : default,
            },
            StepKind.Clear => new ScheduleStep.Clear(),
            StepKind.Request => new ScheduleStep.Request(),
            StepKind.Claim => new ScheduleStep.Claim(
                subject, reader.Text(), reader.Text(), reader.VarInt(), reader.VarInt())
            {
                Encrypts = knowsKeys && reader.Remaining > 0 && reader.Bool(),
            },
            StepKind.Renew => new ScheduleStep.Renew(subject),
            StepKind.Succeed => new ScheduleStep.Succeed(subject, reader.VarInt())
            {
                Inconsistency = level >= FeatureLevel.ConsistentBackups && reader.Remaining > 0 ? reader.Text() : "",
            },
            StepKind.Fail => new ScheduleStep.Fail(subject, reader.Text(), reader.VarInt()),
            StepKind.Pruned => new ScheduleStep.Pruned(subject, ReadIds(ref reader), reader.Text()),
            _ => null,
        };
        return reader.AtEnd ? step : null;
    }

    private static void Write(ByteWriter writer, ScheduleState state)
    {
        writer.U8(Format);
        writer.Text(state.Location);
        writer.VarInt(state.Interval);
        writer.VarUInt((ulong)state.Keep);
        writer.VarInt(state.SetAt);
        writer.VarInt(state.Since.Wall);
        writer.VarInt(state.Since.Shard);
        writer.VarInt(state.Wait);
        writer.Bool(state.IsRequested);
        writer.VarInt(state.Attempts);
        writer.VarInt(state.Failures);
        WriteAttempt(writer, state.Running);
        WriteAttempt(writer, state.LastSuccess);
        WriteAttempt(writer, state.LastFailure);
        writer.Texts(state.Retained);
        writer.Texts(state.Obsolete);
        bool hasMarks = state.IsEncrypted || state.AllowsUnencrypted || state.Periods.IsSet;
        if (state.Inconsistency.Length > 0 || hasMarks) { writer.Text(state.Inconsistency); }
        WriteOptions(writer, state.IsEncrypted, state.AllowsUnencrypted, state.Periods);
    }

    private static void WriteOptions(ByteWriter writer, bool encrypts, bool allowsUnencrypted, KeptPeriods periods)
    {
        if (encrypts || allowsUnencrypted || periods.IsSet) { writer.Bool(encrypts); }
        if (allowsUnencrypted || periods.IsSet) { writer.Bool(allowsUnencrypted); }
        if (!periods.IsSet) { return; }
        writer.VarUInt((ulong)periods.Hours);
        writer.VarUInt((ulong)periods.Days);
    }

    private static KeptPeriods ReadPeriods(ref ByteReader reader) => reader.Remaining > 0
        ? new(reader.ReadCount(ScheduleRules.MaxBackups), reader.ReadCount(ScheduleRules.MaxBackups))
        : default;

    private static void WriteAttempt(ByteWriter writer, BackupAttempt? attempt)
    {
        writer.Bool(attempt is not null);
        if (attempt is null) { return; }
        writer.VarInt(attempt.Number);
        writer.Text(attempt.Id);
        writer.Text(attempt.Member);
        writer.VarInt(attempt.Began.Wall);
        writer.VarInt(attempt.Began.Shard);
        writer.VarInt(attempt.Time);
        writer.VarInt(attempt.Bytes);
        writer.Text(attempt.Error);
    }

    private static BackupAttempt? ReadAttempt(ref ByteReader reader) => reader.Bool()
        ? new(reader.VarInt(), reader.Text(), reader.Text(), new(reader.VarInt(), reader.VarInt()), reader.VarInt())
        {
            Bytes = reader.VarInt(),
            Error = reader.Text(),
        }
        : null;

    private static ImmutableArray<string> ReadIds(ref ByteReader reader)
    {
        ImmutableArray<string>.Builder ids = ImmutableArray.CreateBuilder<string>();
        for (int left = reader.ReadCount(ScheduleRules.MaxBackups); left > 0; left--) { ids.Add(reader.Text()); }
        return ids.DrainToImmutable();
    }
}
