// Bank accounts as Orleans actors. Membership, the grain directory, state and reminders use Quorate's Redis API.
//   dotnet run --project samples/Actors -- --urls http://127.0.0.1:5080 --silo-port 11111
//   curl -X PUT 'http://127.0.0.1:5080/accounts/alice/deposits/first?amount=10'
//   curl http://127.0.0.1:5080/accounts/alice
using System.Net;
using Actors;
using StackExchange.Redis;

WebApplicationBuilder builder = WebApplication.CreateBuilder(args);
builder.Logging.SetMinimumLevel(LogLevel.Warning).AddFilter("Microsoft.Hosting", LogLevel.Information);
string members = builder.Configuration["redis"] ?? "127.0.0.1:6379,127.0.0.1:26379,127.0.0.1:36379";
var redis = ConfigurationOptions.Parse($"{members},abortConnect=false");
builder.UseOrleans(silo => silo
    .ConfigureEndpoints(IPAddress.Loopback, builder.Configuration.GetValue("silo-port", 11111), gatewayPort: 0)
    .UseRedisClustering(options => options.ConfigurationOptions = redis)
    .UseRedisGrainDirectoryAsDefault(options => options.ConfigurationOptions = redis)
    .AddRedisGrainStorageAsDefault(options => options.ConfigurationOptions = redis)
    .UseRedisReminderService(options => options.ConfigurationOptions = redis)
    .Configure<ReminderOptions>(static options => options.MinimumReminderPeriod = AccountGrain.StatementPeriod));

// After a status of 500, the outcome of a deposit is unknown. Repeat it with the same id.
WebApplication app = builder.Build();
app.MapPut("/accounts/{name}/deposits/{id}", static (IGrainFactory grains, string name, string id, uint amount) =>
    grains.GetGrain<IAccountGrain>(name).DepositAsync(id, amount));
app.MapGet("/accounts/{name}", static (IGrainFactory grains, string name) =>
    grains.GetGrain<IAccountGrain>(name).GetAsync());
app.Run();
