using System.Collections.Concurrent;
using System.Diagnostics;
using Xunit;

namespace Quorate.Conformance.Tests.Amqp.Differential;

/// <summary>A RabbitMQ node on loopback. The test is skipped if RabbitMQ is not installed.</summary>
internal sealed class RealRabbitMq : IDisposable
{
    private const string Prefix = "/usr/local/lib/rabbitmq4";

    // This runs in the node after its boot. It answers each line of input once no other Erlang process has work, which
    // includes file operations. It ends the node with the test's process. The suspended monitor would start epmd.
    private const string Control = """
        sys:suspend(rabbit_epmd_monitor),
        Wait = fun W(0) -> ok; W(N) ->
            erlang:yield(),
            case statistics(total_active_tasks_all) of 1 -> W(N - 1); _ -> timer:sleep(1), W(20) end
        end,
        spawn(fun Serve() ->
            case io:get_line("") of eof -> halt(); "sync" ++ _ -> [dets:sync(T) || T <- dets:all()]; _ -> ok end,
            Wait(20), io:format("~nidle~n"), Serve()
        end)
        """;

    private readonly int[] _ports = ServerProcess.FreePorts(3);
    private readonly ConcurrentQueue<string> _log = new();
    private readonly SemaphoreSlim _idle = new(0);
    private readonly string _directory;
    private Process? _process;

    public RealRabbitMq()
    {
        Assert.SkipUnless(Directory.Exists(Prefix), "RabbitMQ is not installed; tests/rabbitmq/install.sh installs it");
        _directory = Directory.CreateTempSubdirectory("quorate-real-rabbitmq-").FullName;
        File.WriteAllText(Path.Combine(_directory, "rabbitmq.config"), $$"""
            [{rabbit, [
                {tcp_listeners, [{"127.0.0.1", {{Port}}}]},
                {handshake_timeout, 120000},
                {dead_letter_worker_publisher_confirm_timeout, 500},
                {log, [{console, [{enabled, true}, {level, critical}]}, {file, [{file, false}]}]}]}].
            """);
    }

    public int Port => _ports[0];

    /// <summary>Starts the node. It serves once <see cref="WaitUntilIdle"/> has returned.</summary>
    public void Start()
    {
        var start = new ProcessStartInfo(
            $"{Prefix}/lib/rabbitmq/sbin/rabbitmq-server",
            ["-noshell", "-sname", "rabbit@localhost", "-erl_epmd_port", $"{_ports[1]}", "-eval", Control])
        {
            WorkingDirectory = _directory,
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
            Environment =
            {
                ["PATH"] = $"{Prefix}/bin:/usr/bin:/bin",
                ["HOME"] = _directory,
                ["ERL_EPMD_ADDRESS"] = "127.0.0.1",
                ["ERL_EPMD_PORT"] = $"{_ports[2]}",
                ["ERL_FLAGS"] = "-start_epmd false -kernel inet_dist_use_interface {127,0,0,1}",
                ["RABBITMQ_SERVER_ERL_ARGS"] = "+S 1:1 +SDio 2 +sbwt none +sbwtdcpu none +sbwtdio none",
                ["RABBITMQ_ALLOW_INPUT"] = "true", // The script then becomes the node, so signals reach it.
                ["RABBITMQ_NODENAME"] = "rabbit@localhost",
                ["RABBITMQ_CONFIG_FILE"] = Path.Combine(_directory, "rabbitmq.config"),
                ["RABBITMQ_ENABLED_PLUGINS_FILE"] = Path.Combine(_directory, "plugins"),
                ["RABBITMQ_MNESIA_BASE"] = _directory,
                ["RABBITMQ_LOG_BASE"] = _directory,
            },
        };
        _process?.Dispose();
        _process = Process.Start(start)!;
        _process.OutputDataReceived += Read;
        _process.ErrorDataReceived += Read;
        _process.BeginOutputReadLine();
        _process.BeginErrorReadLine();
    }

    /// <summary>Waits until the node has finished all work that needs no timer and no client.</summary>
    public void WaitUntilIdle()
    {
        _process!.StandardInput.WriteLine();
        Eventually.True(() => _idle.Wait(1000) || _process.HasExited, "RabbitMQ to become idle", Log);
        if (_process.HasExited) { Assert.Fail($"RabbitMQ has ended:\n{Log()}"); }
    }

    public void Stop(string signal)
    {
        // RabbitMQ saves its directory of quorum queues late, so a kill could lose a queue that was just declared.
        _process!.StandardInput.Write("sync");
        WaitUntilIdle();
        Tool.Run("/bin/kill", [$"-{signal}", $"{_process.Id}"]).Succeeded();
        Eventually.True(() => _process.HasExited, "RabbitMQ to stop", Log);
    }

    public void Dispose()
    {
        _process?.Kill(entireProcessTree: true);
        _process?.WaitForExit();
        _process?.Dispose();
        _idle.Dispose();
        Directory.Delete(_directory, recursive: true);
    }

    private string Log() => string.Join('\n', _log);

    private void Read(object sender, DataReceivedEventArgs line)
    {
        if (line.Data == "idle") { _idle.Release(); }
        else if (line.Data is { Length: > 0 }) { _log.Enqueue(line.Data); }
    }
}
