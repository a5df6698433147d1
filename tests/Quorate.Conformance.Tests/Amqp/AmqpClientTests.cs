using Xunit;

namespace Quorate.Conformance.Tests.Amqp;

/// <summary>
/// Real AMQP clients on three members. The leader is killed while each program has ready and unacknowledged messages.
/// A program is connected either to that leader, through a load balancer, or to a member that survives.
/// </summary>
[Trait("Category", "Long")]
public sealed class AmqpClientTests
{
    private const int Backlog = 12; // More than the consumers of the plain clients and of Celery prefetch.

    [Fact]
    public Task AMQP_clients_lose_no_confirmed_message_when_the_leader_is_killed() => RunAsync(
    [
        .. from client in (string[])["RabbitMQ.Client", "pika", "amqplib"]
           from isOnLeader in (bool[])[true, false]
           select (client, isOnLeader),
    ]);

    [Theory]
    [InlineData("Celery", true)]
    [InlineData("Celery", false)]
    [InlineData("MassTransit", true)]
    [InlineData("MassTransit", false)]
    [InlineData("Wolverine", true)]
    [InlineData("Wolverine", false)]
    public Task A_messaging_framework_loses_no_message_when_the_leader_is_killed(string client, bool isOnLeader) =>
        RunAsync([(client, isOnLeader)]);

    internal static async Task RunAsync((string Client, bool IsOnLeader)[] clients)
    {
        int[] ports = ServerProcess.FreePorts(3);
        string directory = Directory.CreateTempSubdirectory("quorate-amqp-").FullName;
        using var cluster = new ClusterProcesses(3, "start", directory, i => ["--amqp-listen", Url(ports[i])]);
        cluster.Servers[0].Loops = cluster.Servers[1].Loops = 3; // The third keeps the default.
        cluster.StartAll();
        ServerProcess leader = await cluster.LeaderOfAsync("amqp");
        int index = cluster.Servers.IndexOf(leader);
        using var balancer = new LoadBalancer(ports, index, takesTurns: false);
        (string resume, string stop) = (Path.Combine(directory, "resume"), Path.Combine(directory, "stop"));
        List<AmqpProgram> programs = [];
        try
        {
            foreach ((string client, bool isOnLeader) in clients)
            {
                string url = Url(isOnLeader ? balancer.Port : ports[(index + 1) % 3]);
                programs.Add(AmqpProgram.Start(client, new($"{client}-{isOnLeader}", url, isOnLeader, resume, stop)));
            }

            await ConfirmMoreAsync(programs, Backlog);
            leader.Kill();
            File.Create(resume).Dispose();
            await ConfirmMoreAsync(programs, 5);

            // A restart ends the connections that the member had, sooner than their lease would.
            cluster.StartAll();
            File.Create(stop).Dispose();
            foreach (AmqpProgram program in programs)
            {
                await WaitAsync(program, "the second check", () => program.Printed("checked").Length == 2);
                await WaitAsync(
                    program, "all jobs", () => !program.Printed("confirmed").Except(program.Printed("handled")).Any());

                // A client of another member keeps its connection, so nothing is delivered again.
                if (!program.Given.Confirm) { Assert.Distinct(program.Printed("handled")); }
            }
        }
        finally
        {
            programs.ForEach(static program => program.Dispose());
        }
    }

    private static async Task ConfirmMoreAsync(List<AmqpProgram> programs, int count)
    {
        int[] before = [.. programs.Select(static program => program.Printed("confirmed").Length)];
        foreach ((AmqpProgram program, int confirmed) in programs.Zip(before))
        {
            await WaitAsync(program, "confirms", () => program.Printed("confirmed").Length >= confirmed + count);
        }
    }

    private static Task WaitAsync(AmqpProgram program, string what, Func<bool> condition) =>
        Eventually.TrueAsync(condition, $"{what} of {program.Given.Name}", () => $"{program.Output}\n{program.Errors}");

    private static string Url(int port) => $"amqp://127.0.0.1:{port}";
}
