using System.IO.Compression;
using System.Text;
using Quorate.Checking.Live;

namespace Quorate.Lab.Load;

/// <summary>A run to keep, as one file: its steps, what the clients heard, the commands that do it again, and tests that run them.</summary>
internal static class RunExport
{
    private const string History = "history.jsonl";
    private const string EventualHistory = "history-with-eventual-reads.jsonl";

    /// <summary>Makes the zip.</summary>
    /// <param name="run">Its steps.</param>
    /// <param name="load">The name of the load whose verdict and history it has.</param>
    /// <param name="verdict">That verdict, in a few words.</param>
    /// <param name="history">That history, or null if the load keeps none.</param>
    public static byte[] Create(RunFile run, string load, string verdict, LiveChecker? history)
    {
        bool hasEventualReads = run.Loads.Any(one => one.Name == load && one.HasEventualReads);
        string[] histories = history is null ? [] : hasEventualReads ? [History, EventualHistory] : [History];
        string command = CommandOf(run);
        using var bytes = new MemoryStream();
        using (var zip = new ZipArchive(bytes, ZipArchiveMode.Create, leaveOpen: true))
        {
            Add(zip, "run.json", run.ToText());
            Add(zip, "README.txt", Readme(run, $"The verdict of the load {load} was \"{verdict}\"", histories));
            Add(zip, "test.sh", ShellTest(command));
            Add(zip, "RunTests.cs", UnitTest(command));
            foreach (string name in histories)
            {
                history!.WriteHistory(
                    new Unhurried(zip.CreateEntry(name, CompressionLevel.Fastest).Open()),
                    new() { ["lab"] = run.Mode, ["load"] = load, ["verdict"] = verdict }, name == EventualHistory);
            }
        }

        return bytes.ToArray();
    }

    /// <summary>What does the run again.</summary>
    public static string CommandOf(RunFile run) => run.Mode == RunFile.Simulation ? "quorate sim --steps run.json" : "quorate dev --steps run.json --no-keys";

    private static string Readme(RunFile run, string verdict, string[] histories)
    {
        string command = CommandOf(run);
        string again = run.Mode == RunFile.Simulation
            ? $"Replay the run exactly, event by event:\n\n  {command}\n"
            : $"Replay the steps on new processes (the timing will differ):\n\n  {command}\n";
        if (run.Mode == RunFile.Processes && run.Loads.All(static one => LoadTable.ProblemInSimulation(one) is null))
        {
            again += "\nReplay the steps in the simulator with 100 seeds:\n\n"
                + "  quorate sim --steps run.json --seeds 1..100\n";
        }

        IEnumerable<string> checks = histories.Select(static name => name == History
            ? $"Check the recorded history without a cluster:\n\n  quorate check {name}\n\n"
            : $"Check the eventual reads too, as if they were linearizable:\n\n  quorate check {name}\n\n");
        return $"This is a run of Quorate's failure lab. {verdict}.\n\n{again}\n"
            + $"The exit code is 0 if all guarantees held, and 12 if one was violated.\n\n{string.Concat(checks)}"
            + "test.sh (shell) and RunTests.cs (xUnit) run the first command as a test.\n";
    }

    private static string ShellTest(string command) => $"""
        #!/bin/sh
        # Fails if the cluster violates a guarantee under these steps.
        cd "$(dirname "$0")" || exit 2
        {command}
        code=$?
        case $code in
          0) echo "all guarantees held" ;;
          12) echo "a guarantee was violated"; exit 1 ;;
          *) echo "the replay failed with exit code $code"; exit 2 ;;
        esac

        """;

    private static string UnitTest(string command) => $$"""
        using System.Diagnostics;
        using Xunit;

        public sealed class RunTests
        {
            // Copy run.json next to the test assembly:
            // <None Update="run.json" CopyToOutputDirectory="PreserveNewest" />
            [Fact]
            public async Task All_guarantees_hold_under_these_steps()
            {
                var start = new ProcessStartInfo("quorate", "{{command["quorate ".Length..]}}") { WorkingDirectory = AppContext.BaseDirectory };
                using Process run = Process.Start(start)!;
                await run.WaitForExitAsync();
                Assert.Equal(0, run.ExitCode); // 12 means that a guarantee was violated.
            }
        }

        """;

    private static void Add(ZipArchive zip, string name, string text)
    {
        ZipArchiveEntry entry = zip.CreateEntry(name);
        if (name.EndsWith(".sh", StringComparison.Ordinal)) { entry.ExternalAttributes = Executable << 16; }
        using Stream stream = entry.Open();
        stream.Write(Encoding.UTF8.GetBytes(text));
    }

    private const int Executable = 0x1ED; // rwxr-xr-x

    /// <summary>A history is flushed after each line, for recorders that may die; compressed line by line it would not be small.</summary>
    private sealed class Unhurried(Stream inner) : Stream
    {
        public override bool CanRead => false;

        public override bool CanSeek => false;

        public override bool CanWrite => true;

        public override long Length => throw new NotSupportedException();

        public override long Position { get => throw new NotSupportedException(); set => throw new NotSupportedException(); }

        public override void Flush()
        {
        }

        public override int Read(byte[] buffer, int offset, int count) => throw new NotSupportedException();

        public override long Seek(long offset, SeekOrigin origin) => throw new NotSupportedException();

        public override void SetLength(long value) => throw new NotSupportedException();

        public override void Write(byte[] buffer, int offset, int count) => inner.Write(buffer, offset, count);

        public override void Write(ReadOnlySpan<byte> buffer) => inner.Write(buffer);

        protected override void Dispose(bool disposing)
        {
            if (disposing) { inner.Dispose(); }
            base.Dispose(disposing);
        }
    }
}
