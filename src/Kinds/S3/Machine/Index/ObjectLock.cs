using Quorate.Core;

namespace Quorate.S3.Machine.Index;

/// <summary>Who can shorten a retention period. The numbers are stored.</summary>
public enum RetentionMode
{
    /// <summary>There is no retention.</summary>
    None = 0,

    /// <summary>A caller who may bypass governance can.</summary>
    Governance = 1,

    /// <summary>Nobody can.</summary>
    Compliance = 2,
}

/// <summary>The legal hold of a version. The numbers are stored.</summary>
public enum LegalHold
{
    /// <summary>It was never set.</summary>
    None = 0,

    /// <summary>It was set to off.</summary>
    Off = 1,

    /// <summary>The version cannot be deleted.</summary>
    On = 2,
}

/// <summary>The retention that a bucket gives to new versions. The default value gives none.</summary>
/// <param name="Mode">The mode.</param>
/// <param name="Days">The period in days, or 0.</param>
/// <param name="Years">The period in years, or 0.</param>
public readonly record struct DefaultRetention(RetentionMode Mode, int Days, int Years)
{
    /// <summary>The longest period in years.</summary>
    public const int MaxYears = 100;

    /// <summary>The longest period in days.</summary>
    public const int MaxDays = 365 * MaxYears;

    /// <summary>The period. It includes every leap day that so many years can have.</summary>
    internal long Milliseconds => (Days + (365L * Years) + ((Years + 3) / 4)) * TimeSpan.MillisecondsPerDay;

    internal static DefaultRetention Read(ref ByteReader from) =>
        new(ObjectLock.ReadMode(ref from), from.ReadCount(MaxDays), from.ReadCount(MaxYears));

    internal void Write(ByteWriter to)
    {
        to.Number((int)Mode);
        to.Number(Days);
        to.Number(Years);
    }
}

/// <summary>What protects a version from deletion. The default value protects nothing.</summary>
/// <param name="Mode">The mode of its retention.</param>
/// <param name="RetainUntil">The end of its retention in Unix milliseconds.</param>
/// <param name="LegalHold">Its legal hold.</param>
public readonly record struct ObjectLock(RetentionMode Mode, long RetainUntil, LegalHold LegalHold)
{
    /// <summary>The end of the retention by the shard's clock. The machine sets it.</summary>
    internal long UntilClock { get; init; }

    /// <summary>True if the version cannot be deleted.</summary>
    public bool Protects(Moment now, bool bypassesGovernance) =>
        LegalHold == LegalHold.On || Retains(now, bypassesGovernance);

    internal static RetentionMode ReadMode(ref ByteReader from) =>
        (RetentionMode)from.ReadCount((int)RetentionMode.Compliance);

    internal static ObjectLock Read(ref ByteReader from) =>
        new(ReadMode(ref from), from.Time(), (LegalHold)from.ReadCount((int)LegalHold.On))
        {
            UntilClock = from.Number(),
        };

    internal bool Retains(Moment now, bool bypassesGovernance) =>
        (Mode == RetentionMode.Compliance || (Mode == RetentionMode.Governance && !bypassesGovernance))
        && !now.HasReached(new(RetainUntil, UntilClock));

    /// <summary>Fixes the end of the retention on the shard's clock.</summary>
    internal ObjectLock StartedAt(Moment now) => Mode == RetentionMode.None
        ? new(Mode, 0, LegalHold)
        : this with { UntilClock = now.At(RetainUntil).Clock };

    internal void Write(ByteWriter to)
    {
        to.Number((int)Mode);
        to.Number(RetainUntil);
        to.Number((int)LegalHold);
        to.Number(UntilClock);
    }
}
