// Runs the one service that the setting "Service" names. The AppHost starts a process for each instance.
using Quorate.AspNetCore;
using Shop.Catalog;
using Shop.Common;
using Shop.Demo;
using Shop.Gateway;
using Shop.Inventory;
using Shop.Orders;
using Shop.Payments;
using Shop.Users;

var services = new Dictionary<string, IService>
{
    ["users"] = new UsersService(),
    ["catalog"] = new CatalogService(),
    ["inventory"] = new InventoryService(),
    ["payments"] = new PaymentsService(),
    ["orders"] = new OrdersService(),
};
services["gateway"] = new GatewayService(backends: [.. services.Keys]);

WebApplicationBuilder builder = WebApplication.CreateBuilder(args);
string name = builder.Configuration["Service"] ?? "";
IService service = services.GetValueOrDefault(name)
    ?? throw new InvalidOperationException($"Pass --Service with one of: {string.Join(", ", services.Keys)}.");

builder.AddServiceDefaults();
builder.AddQuorate().Register(name);
builder.Services.ConfigureHttpJsonOptions(static options => Json.Configure(options.SerializerOptions));
builder.Services.AddRouting(static options => options.SetParameterPolicy<Ids>("id"));
builder.Services.AddProblemDetails().AddSingleton<Breakers>();
builder.Logging.AddFilter("Polly", LogLevel.Error).AddFilter("Yarp", LogLevel.Warning);
service.Configure(builder);

WebApplication app = builder.Build();
app.UseExceptionHandler(new ExceptionHandlerOptions { StatusCodeSelector = Problems.StatusOf });
app.MapDefaultEndpoints();
RouteGroupBuilder api = app.MapGroup("");
service.Map(api);

// These two lines add the page and its fault injection. Remove them from a real system.
app.MapInstanceControl(api);
if (service is GatewayService) { app.MapControlPanel(); }

// The instance registers for discovery only when it listens, which is after its tables exist.
await Retries.UntilStoreAnswers(app.Logger).ExecuteAsync(async _ => await service.InitializeAsync(app.Services));
await app.RunAsync();
