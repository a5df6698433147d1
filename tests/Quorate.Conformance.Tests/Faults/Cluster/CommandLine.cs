using System.Diagnostics;

namespace Quorate.Conformance.Tests.Faults;

/// <summary>An operator's shell. It runs the binary under test, and logs each command with its output.</summary>
internal sealed class CommandLine(string logFile, IReadOnlyDictionary<string, string> variables)
{
    /// <summary>The exit code of a command that was stopped before it ended.</summary>
    public const int Interrupted = -1;

    private readonly Lock _lock = new();

    /// <summary>Runs a command until it ends or is stopped.</summary>
    /// <param name="arguments">The words after <c>quorate</c>.</param>
    /// <param name="input">The standard input.</param>
    /// <param name="hears">Gets each line as it is printed.</param>
    /// <param name="stop">Kills the command.</param>
    public async Task<Tool.Result> RunAsync(
        string[] arguments, string input = "", Action<string>? hears = null, CancellationToken stop = default)
    {
        // A real operator has another machine. Here, a command competes with the members of all rounds, and its first
        // TLS handshake, which loads the system's certificates, would exceed the connect timeout of two seconds.
        var start = new ProcessStartInfo("nice", ["-n", "-15", ServerProcess.Binary, .. arguments])
        {
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        };
        Tool.RemoveOurVariables(start);
        foreach ((string name, string value) in variables) { start.Environment[name] = value; }
        DateTime began = DateTime.UtcNow;
        using Process process = Process.Start(start)!;
        Task<string> output = ReadAsync(process.StandardOutput, hears);
        Task<string> error = ReadAsync(process.StandardError, hears);
        await process.StandardInput.WriteAsync(input);
        process.StandardInput.Close();
        using (stop.Register(process.Kill)) { await process.WaitForExitAsync(CancellationToken.None); }

        int code = stop.IsCancellationRequested && process.ExitCode == Native.Killed ? Interrupted : process.ExitCode;
        var result = new Tool.Result(code, await output, await error);
        string entry = $"{began:O} to {DateTime.UtcNow:O}: quorate {string.Join(' ', arguments)}: exit code {code}\n";
        lock (_lock) { File.AppendAllText(logFile, entry + result.Output + result.Error); }
        return result;
    }

    /// <summary>Repeats a command until it ends with one of these exit codes, or with 0.</summary>
    public Task DemandAsync(string[] arguments, string input = "", params int[] codes) =>
        Eventually.HoldsAsync(async () =>
        {
            string[] patient = Tool.Patient(ServerProcess.Binary, arguments);
            using var patience = new CancellationTokenSource(Eventually.Deadline);
            Tool.Result result = await RunAsync(patient, input, stop: patience.Token);
            if (!codes.Contains(result.ExitCode)) { result.Succeeded(); }
        });

    private static async Task<string> ReadAsync(StreamReader reader, Action<string>? hears)
    {
        List<string> lines = [];
        while (await reader.ReadLineAsync() is { } line)
        {
            lines.Add(line + "\n");
            hears?.Invoke(line);
        }

        return string.Concat(lines);
    }
}
