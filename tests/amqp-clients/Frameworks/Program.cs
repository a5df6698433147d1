// A publisher and a consumer on MassTransit, Wolverine or SNS. AmqpProgram.cs describes the variables and the output.
using Frameworks;

IFramework framework = args[0] switch
{
    "MassTransit" => new MassTransitJobs(),
    "Wolverine" => new WolverineJobs(),
    _ => new SnsJobs(),
};
HostApplicationBuilder builder = Host.CreateApplicationBuilder();
builder.Logging.SetMinimumLevel(LogLevel.Warning).AddConsole(log => log.LogToStandardErrorThreshold = LogLevel.Trace);
framework.Configure(builder, new Uri(Jobs.Variable("URL")));
using IHost host = builder.Build();
await host.StartAsync();

await framework.CheckAsync(host);
Console.WriteLine("checked");
for (int job = 0; job < 10_000 && !File.Exists(Jobs.Variable("STOP")); job++)
{
    try
    {
        // RabbitMQ.Client 7.2 can wait forever for a confirm if its connection breaks during the publish.
        await framework.PublishAsync(host, new Job(job)).WaitAsync(TimeSpan.FromSeconds(10));
        Console.WriteLine($"confirmed {job}");
    }
    catch (Exception e)
    {
        Console.Error.WriteLine($"job {job} has an unknown outcome: {e.Message}");
    }

    await Task.Delay(50);
}

await framework.CheckAsync(host);
Console.WriteLine("checked");
await host.WaitForShutdownAsync();
