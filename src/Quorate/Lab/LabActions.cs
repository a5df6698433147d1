using System.Collections.Immutable;

namespace Quorate.Lab;

/// <summary>
/// The actions of the lab. Buttons, shortcuts, help texts and run files all come from this table. To add an action,
/// define it here and implement it in each lab that supports it. Run files store the first argument, so it is fixed.
/// </summary>
internal static class LabActions
{
    public static readonly LabAction Kill = new(
        "kill", "Kill", LabTarget.Node, "Ends the process at once, as in a crash. Its data stays on disk.")
    {
        Key = 'k',
    };

    public static readonly LabAction Restart = new(
        "restart", "Restart", LabTarget.Node, "Starts a stopped member with the data on its disk.")
    {
        Key = 'r',
        IsRepair = true,
    };

    public static readonly LabAction Pause = new(
        "pause", "Pause", LabTarget.Node, "Freezes the process, like a long garbage collection pause.")
    {
        Key = 'p',
    };

    public static readonly LabAction Resume = new("resume", "Resume", LabTarget.Node, "Resumes a paused member.")
    {
        Key = 'p',
        IsRepair = true,
    };

    public static readonly LabAction Cut = new("cut", "Cut", LabTarget.Link, "Blocks all traffic on the link.")
    {
        Key = 'c',
        CanBeOneWay = true,
    };

    public static readonly LabAction Isolate = new(
        "isolate", "Isolate", LabTarget.Node, "Partitions the member from its peers. Clients can still reach it.")
    {
        Key = 'i',
    };

    public static readonly LabAction Slow = new(
        "slow", "Add latency", LabTarget.Link, "Delays all traffic on the link.")
    {
        Unit = "ms",
        Range = (100, 1, 10_000),
        CanBeOneWay = true,
    };

    public static readonly LabAction Thin = new("thin", "Throttle", LabTarget.Link, "Limits the bandwidth of the link.")
    {
        Unit = "bytes/s",
        Range = (10_000, 100, 1_000_000_000),
        CanBeOneWay = true,
    };

    public static readonly LabAction Reset = new(
        "reset", "Reset", LabTarget.Link, "Resets the connection. The members reconnect.");

    public static readonly LabAction LoseAnswers = new(
        "lose-answers", "Drop replies", LabTarget.Node,
        "Drops the member's replies to the lab's clients. Their requests still arrive.");

    public static readonly LabAction SlowDisk = new(
        "slow-disk", "Slow disk", LabTarget.Node, "Delays each fsync of the member's log. 0 removes the delay.")
    {
        Unit = "ms",
        Range = (200, 0, 10_000),
    };

    public static readonly LabAction Clock = new(
        "clock", "Skew clock", LabTarget.Node, "Sets the member's wall clock ahead by this much. 0 corrects it.")
    {
        Unit = "ms",
        Range = (3_600_000, -86_400_000, 86_400_000),
    };

    public static readonly LabAction ClockRate = new(
        "clock-rate", "Clock rate", LabTarget.Node, "Makes the member's clocks run fast or slow.")
    {
        Unit = "%",
        Range = (150, 50, 200),
    };

    public static readonly LabAction PowerCut = new(
        "power-cut", "Cut power", LabTarget.Node, "Stops the member and discards data that was not flushed to disk.");

    public static readonly LabAction PowerCutAll = new(
        "power-cut-all", "Cut all power", LabTarget.All,
        "Stops all members at once, discards the data that was not flushed to disk, and restarts them.");

    public static readonly LabAction MendNode = new(
        "mend-node", "Heal", LabTarget.Node, "Removes its faults and those of its links, and resumes or restarts it.")
    {
        IsRepair = true,
    };

    public static readonly LabAction MendLink = new(
        "mend-link", "Heal", LabTarget.Link, "Removes the faults of the link in both directions.")
    {
        IsRepair = true,
    };

    public static readonly LabAction Mend = new(
        "mend", "Heal all", LabTarget.All, "Removes all faults, resumes paused members and restarts stopped ones.")
    {
        Key = 'm',
        IsRepair = true,
    };

    /// <summary>In the order in which the page shows them.</summary>
    public static readonly ImmutableArray<LabAction> All =
        [Kill, Restart, Pause, Resume, Isolate, PowerCut, SlowDisk, Clock, ClockRate, LoseAnswers, MendNode, Cut, Slow, Thin, Reset, MendLink, PowerCutAll, Mend];
}
