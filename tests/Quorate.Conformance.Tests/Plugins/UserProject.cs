using Xunit;

namespace Quorate.Conformance.Tests.Plugins;

/// <summary>A copy of tests/testing-guide/project, whose user has AWS credentials and endpoints.</summary>
internal sealed class UserProject
{
    private readonly string _path;

    /// <summary>Copies the project into a folder below the installed packages.</summary>
    public UserProject(PackagedBinary packaged)
    {
        _path = packaged.SearchPath;
        Folder = Path.Combine(packaged.Home, Path.GetRandomFileName().Replace('.', '-'));
        PackagedBinary.Shell(Sources.Directory, $"cp -r tests/testing-guide/project {Folder}; mkdir {Folder}/tmp");
    }

    public string Folder { get; }

    /// <summary>The process and the port of each call that the project's tests have made.</summary>
    public (string Process, string Port)[] Calls =>
    [
        .. File.ReadLines(Path.Combine(Folder, "used")).Select(static line => line.Split(' '))
            .Select(static words => (words[0], words[1])),
    ];

    public void Write(string file, string text) => File.WriteAllText(Path.Combine(Folder, file), text);

    /// <summary>Runs a test runner that must succeed, and returns all that it has printed.</summary>
    public string Passes(string command) => Run(command, static code => code == 0);

    /// <summary>Runs a test runner that must fail, and checks its reason.</summary>
    public void Fails(string command, string reason) =>
        Assert.Contains(reason, Run(command, static code => code != 0), StringComparison.Ordinal);

    /// <summary>Runs a command in a process group of its own. No cluster and no data may remain afterwards.</summary>
    public string Run(string command, Func<int, bool> isExpected)
    {
        string[] variables =
        [
            $"PATH={_path}", $"TMPDIR={Folder}/tmp", "NO_COLOR=1", "AWS_ACCESS_KEY_ID=own", "AWS_PROFILE=own",
            "AWS_ENDPOINT_URL_S3=http://127.0.0.1:1", "AWS_EC2_METADATA_DISABLED=true",
        ];
        string[] arguments = ["--wait", Tool.Find("env"), "-C", Folder, .. variables, .. command.Split(' ')];
        Tool.Result result = Tool.Run(Tool.Find("setsid"), arguments, seconds: 540);
        Assert.True(isExpected(result.ExitCode), $"exit {result.ExitCode}: {result.Output}{result.Error}");
        Eventually.True(() => !Directory.EnumerateDirectories("/proc").Any(IsCluster), "the end of all clusters");
        Assert.Empty(Directory.GetDirectories(Path.Combine(Folder, "tmp"), "quorate-*"));
        return result.Output + result.Error;
    }

    private bool IsCluster(string process)
    {
        try
        {
            string command = File.ReadAllText(Path.Combine(process, "cmdline"));
            return command.Contains($"--seed\0{Folder}/", StringComparison.Ordinal);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return false; // It has ended, or is no process.
        }
    }
}
