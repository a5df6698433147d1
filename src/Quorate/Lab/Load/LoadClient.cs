using Quorate.Checking.Live;
using Quorate.Core;
using Quorate.Lab.Processes;

namespace Quorate.Lab.Load;

/// <summary>One client of a load. Only one thread at a time uses it.</summary>
/// <param name="number">Its number. The clients of <see cref="LoadClients"/> count from 1.</param>
/// <param name="context">Has the members and the clock.</param>
internal sealed class LoadClient(int number, LoadContext context)
{
    private const long AvoidanceMicros = 5_000_000;
    private const int BugOdds = 20;

    private readonly Dictionary<DevNode, long> _avoidedUntil = [];

    /// <summary>Its number.</summary>
    public int Number => number;

    /// <summary>The source of its choices.</summary>
    public Prng Random { get; } = new((ulong)(DateTime.UtcNow.Ticks + number));

    /// <summary>The partition that it has read last, and the next offset to read there.</summary>
    public (int Key, long Offset) Position { get; set; }

    /// <summary>Chooses the member for a request.</summary>
    /// <param name="target">A member's name, or <see cref="LoadSettings.AnyNode"/>.</param>
    /// <param name="avoids">False to include the members that have left a request without a reply.</param>
    public DevNode Choose(string target, bool avoids = true)
    {
        DevNode[] wanted = [.. context.Members.Where(one => target == LoadSettings.AnyNode || one.Name == target)];
        DevNode[] running = [.. wanted.Where(static one => one.IsRunning)];
        long now = context.Now();
        DevNode[] trusted = [.. running.Where(one => !avoids || _avoidedUntil.GetValueOrDefault(one) <= now)];
        DevNode[] best = trusted.Length > 0 ? trusted : running.Length > 0 ? running : wanted;
        return best[Random.Below(best.Length)];
    }

    /// <summary>Prefers the other members for a while, as client libraries do.</summary>
    public void Avoid(DevNode member) => _avoidedUntil[member] = context.Now() + AvoidanceMicros;

    /// <summary>Returns true if the planted bug acknowledges the next write without sending it.</summary>
    public bool MeetsBug(LoadSettings settings) => settings.HasPlantedBug && Random.Chance(1, BugOdds);
}
