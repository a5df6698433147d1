// Usage: HangfireJobs work|enqueue [PREFIX]. The worker appends the number of each job to the file $DONE. The client
// prints the numbers of the jobs that Hangfire has accepted. Both use the Redis URL in $NODES.
using Hangfire;
using Hangfire.Redis.StackExchange;
using HangfireJobs;

var options = new RedisStorageOptions();
if (args is [_, string prefix]) { options.Prefix = prefix; }
GlobalConfiguration.Configuration
    .UseColouredConsoleLogProvider(args[0] == "work" ? Hangfire.Logging.LogLevel.Warn : Hangfire.Logging.LogLevel.Fatal)
    .UseRedisStorage(new Uri(Environment.GetEnvironmentVariable("NODES")!).Authority, options);

if (args[0] == "work")
{
    using var server = new BackgroundJobServer();
    await Task.Delay(TimeSpan.FromHours(1));
    return;
}

for (int job = 0; job < 10_000; job++)
{
    try
    {
        BackgroundJob.Enqueue(() => Jobs.Run(job));
        Console.WriteLine(job);
    }
    catch (BackgroundJobClientException e)
    {
        Console.Error.WriteLine($"job {job} has an unknown outcome: {e.InnerException?.Message}");
    }

    await Task.Delay(100);
}
