namespace Quorate.Lab.Processes;

/// <summary>What is wrong with one direction between two ends.</summary>
internal sealed record WayFault
{
    /// <summary>Nothing gets through; what is under way waits.</summary>
    public bool IsCut { get; init; }

    /// <summary>All that is sent is thrown away. The connections are of no use after that.</summary>
    public bool LosesAll { get; init; }

    /// <summary>All arrives so much later.</summary>
    public TimeSpan Delay { get; init; }

    /// <summary>Only so many bytes a second get through; 0: as many as there are.</summary>
    public double BytesPerSecond { get; init; }
}

/// <summary>One direction between two ends. Any thread.</summary>
internal sealed class Way
{
    private volatile WayFault? _fault;

    /// <summary>What is wrong with it; null: nothing.</summary>
    public WayFault? Fault
    {
        get => _fault;
        set => _fault = value;
    }
}

/// <summary>Both directions between who calls and who is called.</summary>
/// <param name="There">From who calls.</param>
/// <param name="Back">To who calls.</param>
/// <param name="IsSingle">There is one connection at a time: a new one means that the caller has given up the old.</param>
internal sealed record RelayedLink(Way There, Way Back, bool IsSingle)
{
    /// <summary>
    /// True to close a connection as soon as its caller has. Otherwise each client that gives up on a paused member
    /// would leave two threads behind.
    /// </summary>
    public bool EndsWithCaller { get; init; }

    /// <summary>A call needs both directions, as any of TCP.</summary>
    public bool CanConnect => There.Fault is not { IsCut: true } && Back.Fault is not { IsCut: true };
}
