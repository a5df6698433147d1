using System.Globalization;
using Xunit;

namespace Quorate.Conformance.Tests.ScaleOut;

/// <summary>A PostgreSQL that stays primary as long as Patroni can renew its key in time.</summary>
internal sealed class PatroniClients : IClients
{
    private const int CannotBeTried = 77;

    private readonly string _directory;
    private readonly RunningTool _script;

    public PatroniClients(string directory, IEnumerable<Door> doors)
    {
        _directory = Directory.CreateDirectory(Path.Combine(directory, "patroni")).FullName;
        int[] ports = ServerProcess.FreePorts(2);
        _script = new RunningTool(
            "/bin/bash", Path.Combine(AppContext.BaseDirectory, "patroni", "steady.sh"), _directory, string.Join(',', doors.Select(static door => door.Other.Authority)),
            ports[0].ToString(CultureInfo.InvariantCulture), ports[1].ToString(CultureInfo.InvariantCulture));
    }

    public int? Answers => null;

    public Task FinishAsync()
    {
        Eventually.True(() => _script.Output.Length > 0); // Rows are written, or it cannot be tried here.
        File.WriteAllText(Path.Combine(_directory, "stop"), "");
        int code = _script.WaitForExit();
        Assert.True(code is 0 or CannotBeTried, _script.Output + _script.Error);
        return Task.CompletedTask;
    }

    public void Dispose() => _script.Dispose();
}
