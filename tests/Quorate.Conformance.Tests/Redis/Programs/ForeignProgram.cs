using Xunit;

namespace Quorate.Conformance.Tests.Redis.Programs;

/// <summary>A program in another language: a script of this directory, which prints a line for all that was acknowledged.</summary>
internal abstract class ForeignProgram : RedisProgram
{
    /// <summary>Where install.sh has npm's packages.</summary>
    public const string NodeModules = "/usr/local/lib/redis-programs/node_modules";

    /// <summary>Debian's, not one that comes first in somebody's PATH.</summary>
    public const string Python = "/usr/bin/python3";

    private RunningTool? _script;

    public override int Acknowledged => Lines.Length;

    public override string Log => Script.Error;

    /// <summary>What it printed.</summary>
    protected string[] Lines => Script.Output.Split('\n')[..^1];

    protected RunningTool Script => _script ?? throw new InvalidOperationException("not started");

    /// <summary>Its command, and the address it is given as NODES.</summary>
    protected abstract (string Nodes, string[] Command) Asks(KilledRedis redis);

    public override void Start(KilledRedis redis)
    {
        (string nodes, string[] command) = Asks(redis);
        _script = Run(redis, nodes, command);
    }

    public override void Check(KilledRedis redis) => Assert.All(Lines, static line => Assert.Equal("ok", line));

    public override void Dispose() => _script?.Dispose();

    /// <summary>Where its workers write down what they did.</summary>
    protected string DoneFile(KilledRedis redis) => Path.Combine(redis.Directory, GetType().Name);

    protected RunningTool Run(KilledRedis redis, string nodes, string[] command) =>
        Run([$"NODES={nodes}", $"DONE={DoneFile(redis)}", .. command]);

    /// <summary>Starts a command among the scripts. Environment variables may precede it.</summary>
    public static RunningTool Run(string[] command) => new(
        "/usr/bin/env",
        [
            "-u", "NO_COLOR", "-C", Path.Combine(AppContext.BaseDirectory, "programs"), $"NODE_PATH={NodeModules}",
            .. command,
        ]);
}
