using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

/// <summary>A loopback API with which pages and tests list and kill the processes.</summary>
internal static class ControlApi
{
    public static async Task<WebApplication> StartAsync(DistributedApplication host, string mainKeyspace)
    {
        var supervisor = host.Services.GetRequiredService<Supervisor>();
        IResourceCollection resources = host.Services.GetRequiredService<DistributedApplicationModel>().Resources;
        QuorateResource cluster = resources.OfType<QuorateResource>().Single();
        ExecutableResource[] processes = resources.Processes();

        WebApplicationBuilder builder = WebApplication.CreateSlimBuilder(
            ["--urls=http://127.0.0.1:0", $"--AllowedHosts={SampleHost.AllowedHosts}"]);
        builder.Logging.SetMinimumLevel(LogLevel.Warning);
        WebApplication api = builder.Build();
        api.MapGet("/api/cluster", async () =>
        {
            QuorateMemberResource? leader = await cluster.FindLeaderAsync(mainKeyspace);
            return new
            {
                Nodes = cluster.Members.Select(member =>
                    !supervisor.IsRunning(member) ? "dead" : member == leader ? "leads" : "follows"),
                Console = supervisor.StateOf(cluster)?.Urls.FirstOrDefault()?.Url,
            };
        });
        api.MapDelete("/api/cluster/leader", async (string? keyspace, int? seconds) =>
            Kill(await cluster.FindLeaderAsync(keyspace ?? mainKeyspace), seconds));
        api.MapGet("/api/processes", () => processes.Except(cluster.Members).Select(process => new
        {
            process.Name,
            process.Service()?.Service,
            process.GetEndpoint("http").Url,
            Running = supervisor.IsRunning(process),
        }));
        api.MapDelete("/api/processes/{name}", (string name, int? seconds) =>
            processes.FirstOrDefault(process => process.Name == name) is { } found
                ? Kill(found, seconds)
                : Results.NotFound($"There is no process named '{name}'."));
        api.MapGet("/api/connections", async () =>
        {
            var connections = new Dictionary<string, string?>();
            foreach (var resource in resources.OfType<IResourceWithConnectionString>())
            {
                string protocol = resource == cluster ? "etcd" : resource.Name.Split('-')[^1];
                connections[protocol] = await resource.GetConnectionStringAsync();
            }

            return connections;
        });
        await api.StartAsync();
        return api;

        IResult Kill(IResource? process, int? seconds) => process is not null && supervisor.Kill(process, seconds)
            ? Results.Ok(new { Killed = process.Name })
            : Results.Problem("The process is not running.", statusCode: StatusCodes.Status503ServiceUnavailable);
    }
}
