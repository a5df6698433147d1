using Xunit;

namespace Quorate.Conformance.Tests.Amqp;

/// <summary>
/// A program on a real AMQP client. It checks some features and prints "checked". Then it publishes numbered jobs and
/// prints "confirmed N", until the file STOP exists, and then it checks the features again. Its consumer holds the
/// first jobs until the file RESUME exists, and prints "handled N" before each acknowledgement.
/// </summary>
internal abstract class AmqpProgram(AmqpProgram.Settings settings) : IDisposable
{
    private static readonly string Scripts = Path.Combine(Sources.Directory, "tests", "amqp-clients");

    private static readonly Lazy<string> Frameworks = new(static () =>
    {
        string project = Path.Combine(Scripts, "Frameworks");
        Tool.Run(Tool.Find("dotnet"), ["build", project, "--disable-build-servers"], seconds: 600).Succeeded();
        return Path.Combine(project, "bin", "Debug", "net11.0", "Frameworks.dll");
    });

    public Settings Given { get; } = settings;

    public abstract string Output { get; }

    public abstract string Errors { get; }

    /// <summary>Starts the program of a client, or skips the test if that client is not installed.</summary>
    public static AmqpProgram Start(string client, Settings settings)
    {
        const string Python = "/usr/bin/python3", Packages = "/usr/lib/python3/dist-packages";
        return client switch
        {
            "RabbitMQ.Client" => new DotnetClientProgram(settings),
            "pika" => Run($"{Packages}/pika", Python, "pika_jobs.py"),
            "Celery" => Run($"{Packages}/celery", Python, "celery_jobs.py"),
            "amqplib" => Run($"{Script.NodeModules}/amqplib", "node", "amqplib_jobs.cjs"),
            _ => new Script(settings, ["dotnet", Frameworks.Value, client]),
        };

        Script Run(string installed, params string[] command)
        {
            Assert.SkipUnless(Directory.Exists(installed), $"{client} is not installed; .ci/run installs it");
            return new Script(settings, command);
        }
    }

    /// <summary>Returns the rest of each line that begins with a word.</summary>
    public string[] Printed(string word) =>
    [
        .. from line in Output.Split('\n')
           where line.StartsWith(word, StringComparison.Ordinal)
           select line[word.Length..],
    ];

    public abstract void Dispose();

    /// <summary>What a program is given. A script gets each value in a variable of the same name.</summary>
    /// <param name="Name">The name of its queue.</param>
    /// <param name="Url">The address of the broker.</param>
    /// <param name="Confirm">Its member will be killed, so it enables confirms if they are off by default.</param>
    /// <param name="Resume">The file that releases its consumer.</param>
    /// <param name="Stop">The file that stops its publisher.</param>
    internal sealed record Settings(string Name, string Url, bool Confirm, string Resume, string Stop);

    private sealed class Script(Settings given, string[] command) : AmqpProgram(given)
    {
        public const string NodeModules = "/usr/local/lib/amqp-clients/node_modules";

        private readonly RunningTool _tool = new(
            "/usr/bin/env",
            [
                "-u", "NO_COLOR", "-C", Scripts, $"NODE_PATH={NodeModules}", "PYTHONDONTWRITEBYTECODE=1",
                $"NAME={given.Name}", $"URL={given.Url}", $"CONFIRM={given.Confirm}", $"RESUME={given.Resume}",
                $"STOP={given.Stop}", "AWS_EC2_METADATA_DISABLED=true", .. command,
            ]);

        public override string Output => _tool.Output;

        public override string Errors => _tool.Error;

        public override void Dispose() => _tool.Dispose();
    }
}
