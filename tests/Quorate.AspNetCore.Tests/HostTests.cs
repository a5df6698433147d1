using System.Net;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Diagnostics.HealthChecks;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;
using Microsoft.Extensions.Primitives;
using Quorate.Client;
using Xunit;

namespace Quorate.AspNetCore.Tests;

/// <summary>A cluster in an application's services: where its settings come from, and whether it is well.</summary>
public sealed class HostTests(Members members)
{
    [Fact]
    public void Clients_are_set_up_by_the_configuration()
    {
        using IHost host = Build(
            new()
            {
                ["Quorate:Endpoints:0"] = "http://10.0.0.1:2379",
                ["Quorate:User"] = "shop",
                ["Quorate:Password"] = "secret",
                ["Quorate:CallTimeout"] = "00:00:05",
                ["Quorate:cache:Keyspace"] = "cache",
                ["ConnectionStrings:other"] = "http://10.1.0.1:2379, http://10.1.0.2:2379",
            },
            null, "cache", "other");
        Assert.Equal("http://10.0.0.1:2379/ shop 00:00:05 ", Text(""));
        Assert.Equal("http://10.0.0.1:2379/ shop 00:00:05 cache", Text("cache"));
        Assert.Equal("http://10.1.0.1:2379/ http://10.1.0.2:2379/  00:00:10 ", Text("other")); // Another cluster: no user of the first.
        Assert.NotSame(host.Services.GetRequiredService<QuorateClient>(), host.Services.GetRequiredKeyedService<QuorateClient>("cache"));
        Assert.NotNull(host.Services.GetRequiredKeyedService<ServiceRegistry>("other"));

        string Text(string name)
        {
            QuorateClientOptions options = host.Services.GetRequiredService<IOptionsMonitor<QuorateClientOptions>>().Get(name);
            return $"{string.Join(' ', options.Endpoints)} {options.User} {options.CallTimeout} {options.Keyspace}";
        }
    }

    [Theory]
    [InlineData(null, "Endpoints is empty", "'Quorate'", "ConnectionStrings:quorate")]
    [InlineData("cache", "Endpoints is empty", "'Quorate:cache'", "ConnectionStrings:cache")]
    public async Task Wrong_settings_stop_the_start_and_say_where_they_are(string? name, params string[] words)
    {
        using IHost host = Build([], name);
        string message = (await Assert.ThrowsAsync<OptionsValidationException>(() => host.StartAsync())).Message;
        Assert.All(words, word => Assert.Contains(word, message, StringComparison.Ordinal));
    }

    [Theory]
    [InlineData("ConnectionStrings:quorate", "node 1", "ConnectionStrings:quorate: 'node 1'")]
    [InlineData("Quorate:CallTimeout", "soon", "Quorate:CallTimeout")]
    public async Task Settings_that_cannot_be_read_are_named(string key, string value, string words)
    {
        using IHost host = Build(new() { [key] = value });
        Assert.Contains(words, (await Assert.ThrowsAnyAsync<Exception>(() => host.StartAsync())).Message, StringComparison.Ordinal);
    }

    // Goal: /health/ready tells what the cluster can do; /health/live, which restarts an application, does not care.
    [Fact]
    public async Task Health_follows_the_cluster()
    {
        using var proxy = new CuttingProxy(members.Port);
        await using Instance app = await Instance.StartAsync(
            proxy.Endpoint, "health", static (builder, _) => builder.Services.AddHealthChecks().AddQuorate(), static app =>
            {
                app.MapHealthChecks("/health/ready", new HealthCheckOptions { Predicate = static check => check.Tags.Contains("ready") });
                app.MapHealthChecks("/health/live", new HealthCheckOptions { Predicate = static check => check.Tags.Contains("live") });
            });
        await Eventually.TrueAsync(() => IsAsync("Healthy"));
        using (members.KillMajority())
        {
            await Eventually.TrueAsync(() => IsAsync("Degraded"));
            proxy.Refuse();
            await Eventually.TrueAsync(() => IsAsync("Unhealthy"));
            Assert.Equal(HttpStatusCode.ServiceUnavailable, (await app.Http.GetAsync("/health/ready")).StatusCode);
            Assert.Equal("Healthy", await app.Http.GetStringAsync("/health/live"));
        }

        proxy.Accept();
        await Eventually.TrueAsync(() => IsAsync("Healthy"));

        async Task<bool> IsAsync(string status) => await (await app.Http.GetAsync("/health/ready")).Content.ReadAsStringAsync() == status;
    }

    // Goal: a setting in the cluster wins, changes while the application runs, and gives way to the default when it is deleted.
    [Fact]
    public async Task Settings_follow_their_keys()
    {
        await using Instance app = await Instance.StartAsync(members.ConnectionString, "settings", static (builder, quorate) =>
        {
            builder.Configuration["Limits:Orders"] = "10";
            quorate.AddConfiguration("config/settings/");
            builder.Services.Configure<Limits>(builder.Configuration.GetSection("Limits"));
        });
        IOptionsMonitor<Limits> limits = app.Services.GetRequiredService<IOptionsMonitor<Limits>>();
        var told = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        using IDisposable? registration = limits.OnChange(changed => { if (changed.Orders == 20) { told.TrySetResult(); } });
        Assert.Equal(10, limits.CurrentValue.Orders);
        await members.Client.Kv.PutAsync("config/settings/Limits/Orders", "20");
        await told.Task.WaitAsync(Eventually.Deadline);
        await members.Client.Kv.DeleteAsync("config/settings/Limits/Orders");
        await Eventually.TrueAsync(() => limits.CurrentValue.Orders == 10);
    }

    // Goal: an application starts with the settings it had last while the cluster is away, and has the cluster's when it is back.
    [Fact]
    public async Task Settings_outlive_the_cluster_in_a_file()
    {
        using var proxy = new CuttingProxy(members.Port);
        string directory = Directory.CreateTempSubdirectory("quorate-settings-").FullName;
        string file = Path.Combine(directory, "settings.json");
        TimeSpan patience = Eventually.Deadline;
        await members.Client.Kv.PutAsync("config/file/Greeting", "hello");
        await using (Instance first = await StartAsync(file)) { Assert.Equal("hello", Greeting(first)); }
        if (!OperatingSystem.IsWindows()) { Assert.Equal(UnixFileMode.UserRead | UnixFileMode.UserWrite, File.GetUnixFileMode(file)); }
        await Assert.ThrowsAsync<IOException>(() => StartAsync(Path.Combine(directory, "nowhere", "settings.json")));

        proxy.Refuse();
        patience = TimeSpan.FromSeconds(2);
        await Assert.ThrowsAsync<UnavailableException>(() => StartAsync(Path.Combine(directory, "another.json")));
        await using Instance second = await StartAsync(file);
        Assert.Equal("hello", Greeting(second));
        await members.Client.Kv.PutAsync("config/file/Greeting", "good morning");
        proxy.Accept();
        await Eventually.TrueAsync(() => Greeting(second) == "good morning" && File.ReadAllText(file).Contains("good morning", StringComparison.Ordinal));
        Directory.Delete(directory, recursive: true);

        Task<Instance> StartAsync(string cache) => Instance.StartAsync(
            proxy.Endpoint, "file", (_, quorate) => quorate.AddConfiguration("config/file/", source =>
            {
                source.Client.CallTimeout = patience;
                source.LoadTimeout = patience;
                source.CacheFile = cache;
            }));

        static string? Greeting(Instance app) => app.Services.GetRequiredService<IConfiguration>()["Greeting"];
    }

    // Goal: settings that could not be read at the start are told of when they come, as IOptionsMonitor needs it.
    [Fact]
    public async Task Settings_that_come_late_are_told_of()
    {
        using var proxy = new CuttingProxy(members.Port);
        proxy.Refuse();
        await members.Client.Kv.PutAsync("config/late/Greeting", "hello");
        IConfigurationRoot settings = new ConfigurationBuilder().AddQuorate(source =>
        {
            source.Client.Endpoints.Add(new Uri(proxy.Endpoint));
            source.Prefix = "config/late/";
            source.LoadTimeout = TimeSpan.FromMilliseconds(100);
            source.IsOptional = true;
        }).Build();
        using var owner = (IDisposable)settings;
        int told = 0;
        using IDisposable following = ChangeToken.OnChange(settings.GetReloadToken, () => Interlocked.Increment(ref told));
        proxy.Accept();
        await Eventually.TrueAsync(() => told > 0);
        Assert.Equal("hello", settings["Greeting"]);
    }

    // Goal: a value that the application cannot take makes whoever is told of it throw; settings are followed all the same.
    [Fact]
    public async Task A_setting_that_nobody_can_take_does_not_end_the_following()
    {
        await members.Client.Kv.PutAsync("config/wrong/Orders", "10");
        IConfigurationRoot settings = new ConfigurationBuilder().AddQuorate(source =>
        {
            source.Client.Endpoints.Add(new Uri(members.ConnectionString.Split(',')[0]));
            source.Prefix = "config/wrong/";
            source.LoadTimeout = Eventually.Deadline;
        }).Build();
        using var owner = (IDisposable)settings;
        int told = 0;
        using IDisposable following = ChangeToken.OnChange(settings.GetReloadToken, () =>
        {
            if (Interlocked.Increment(ref told) == 1) { throw new FormatException("'many' is no number"); }
        });
        await members.Client.Kv.PutAsync("config/wrong/Orders", "many");
        await Eventually.TrueAsync(() => told > 0);
        await members.Client.Kv.PutAsync("config/wrong/Orders", "20");
        await Eventually.TrueAsync(() => told > 1 && settings["Orders"] == "20");
    }

    private static IHost Build(Dictionary<string, string?> settings, params string?[] names)
    {
        var builder = new HostApplicationBuilder(new HostApplicationBuilderSettings { DisableDefaults = true });
        builder.Configuration.AddInMemoryCollection(settings);
        foreach (string? name in names.Length == 0 ? [null] : names) { builder.AddQuorate(name); }
        return builder.Build();
    }

    private sealed class Limits
    {
        public int Orders { get; set; }
    }
}
