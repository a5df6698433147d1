namespace Quorate.Conformance.Tests.Redis.Programs;

/// <summary>Hangfire on Hangfire.Redis.StackExchange, whose default prefix for keys is a hash tag.</summary>
internal class Hangfire : JobQueue
{
    private static readonly string Project = Path.Combine(Sources.Directory, "tests", "redis-programs", "HangfireJobs");

    private static readonly Lazy<string> Program = new(static () =>
    {
        Tool.Run(Tool.Find("dotnet"), ["build", Project, "--disable-build-servers"], seconds: 600).Succeeded();
        return Path.Combine(Project, "bin", "Debug", "net11.0", "HangfireJobs.dll");
    });

    public override string Installed => Project;

    // The client enqueues a job again if it gets no reply (BackgroundJobClient.RetryAttempts).
    protected override int RepeatedByKill => 1;

    /// <summary>The arguments that replace the default prefix.</summary>
    protected virtual string[] Prefix => [];

    protected override (string, string[]) Asks(KilledRedis redis) =>
        (redis.AnyNode(0), ["dotnet", Program.Value, "enqueue", .. Prefix]);

    // A job whose worker has lost the connection returns to its queue, but by default only after up to 30 minutes.
    protected override (string, string[]) Works(KilledRedis redis) =>
        (redis.OneNode(0), ["dotnet", Program.Value, "work", .. Prefix]);
}

/// <summary>Hangfire with a plain prefix, so that its transactions span slots.</summary>
internal sealed class HangfireWithoutHashTag : Hangfire
{
    protected override string[] Prefix => ["hangfire:"];
}
