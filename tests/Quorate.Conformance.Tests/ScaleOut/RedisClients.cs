using System.Globalization;
using Quorate.Conformance.Tests.Faults;
using Xunit;

namespace Quorate.Conformance.Tests.ScaleOut;

/// <summary>redis-py, in a program that keeps the history itself.</summary>
internal sealed class RedisClients : IClients
{
    private const string Library = "/usr/lib/python3/dist-packages/redis";

    private readonly string _history;
    private readonly RunningTool _program;

    public RedisClients(Journal journal, string directory, IEnumerable<Door> doors)
    {
        Assert.SkipUnless(Path.Exists(Library), $"there is no {Library}; .ci/run installs it");
        _history = Path.Combine(directory, "redis.jsonl");
        _program = new RunningTool(
            "/usr/bin/python3", Path.Combine(AppContext.BaseDirectory, "programs", "redis_registers.py"), _history,
            journal.Clock.Begin.ToString(CultureInfo.InvariantCulture), string.Join(',', doors.Select(static door => door.Redis)));
    }

    public int? Answers => File.Exists(_history) ? File.ReadLines(_history).Count(static line => line.Contains("\"type\": \"ok\"", StringComparison.Ordinal)) : 0;

    public Task FinishAsync()
    {
        _program.Signal("INT");
        Assert.True(_program.WaitForExit() == 0, _program.Error);
        return Task.CompletedTask;
    }

    public void Dispose() => _program.Dispose();
}
