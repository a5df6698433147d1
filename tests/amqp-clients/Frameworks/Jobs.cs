using System.Threading.Channels;

namespace Frameworks;

public sealed record Job(int Number);

public sealed record Question(int Number);

public sealed record Answer(int Number);

/// <summary>A message whose handler always fails.</summary>
public sealed record Poison(Guid Id);

public interface IFramework
{
    void Configure(HostApplicationBuilder builder, Uri url);

    Task PublishAsync(IHost host, Job job);

    /// <summary>Uses the framework's other features, and throws if a result is wrong.</summary>
    Task CheckAsync(IHost host);
}

/// <summary>What the handlers of both frameworks do.</summary>
public static class Jobs
{
    private static readonly Channel<string> Events = Channel.CreateUnbounded<string>();

    public static string Variable(string name) => Environment.GetEnvironmentVariable(name)!;

    public static async Task HandleAsync(Job job)
    {
        while (!File.Exists(Variable("RESUME"))) { await Task.Delay(50); }
        Console.WriteLine($"handled {job.Number}");
    }

    public static void Note(string text) => Events.Writer.TryWrite(text);

    /// <summary>Demands that these are the next events that handlers note.</summary>
    public static async Task ExpectAsync(params string[] events)
    {
        foreach (string expected in events) { Demand(expected, await Events.Reader.ReadAsync()); }
    }

    public static void Demand<T>(T expected, T actual)
    {
        if (!Equals(expected, actual)) { throw new InvalidOperationException($"Expected {expected}, got {actual}."); }
    }
}
