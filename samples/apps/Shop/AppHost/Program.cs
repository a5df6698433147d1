// Starts the shop and its cluster: dotnet run --project samples/apps/Shop/AppHost
var builder = SampleHost.CreateBuilder(args);
var quorate = builder.AddQuorate("quorate").WithMembers(3);

foreach (string service in new[] { "users", "catalog", "inventory", "payments", "orders" })
{
    builder.AddService<Projects.Shop_Services>(service, quorate, instances: 2);
}

builder.AddFrontend<Projects.Shop_Services>("gateway", quorate);
await builder.RunSampleAsync();
