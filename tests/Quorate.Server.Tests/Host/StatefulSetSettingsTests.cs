using Quorate.Settings;
using Xunit;

namespace Quorate.Server.Tests.Host;

/// <summary>The settings of a pod. The conformance tests run the pods.</summary>
public sealed class StatefulSetSettingsTests
{
    private const string Pod = "stateful-set-replicas=3 initial-advertise-peer-urls=" + PodAddresses.Example;

    [Theory]
    [InlineData(Pod + " join=127.0.0.1:7001", "--stateful-set-replicas and --join cannot be combined")]
    [InlineData("stateful-set-replicas=3", "--stateful-set-replicas needs the pod's DNS name")]
    [InlineData("stateful-set-former-replicas=3", "--stateful-set-former-replicas needs --stateful-set-replicas")]
    public void Settings_that_cannot_work_in_a_pod_are_refused(string flags, string expected)
    {
        var problems = new List<string>();
        SettingsBuilder.Build(
            SettingsDefaults.Start, problems, flags.Split(' ').Select(static flag => flag.Split('=', 2)).Select(
                static flag => new RawSetting(SettingKeys.Find(key => key.Flag == flag[0])!, flag[1], "--" + flag[0])));
        Assert.Contains(problems, problem => problem.StartsWith(expected, StringComparison.Ordinal));
    }

    // A shrink must not take a member of another release for one of its own.
    [Theory]
    [InlineData("https://orders-12.orders-members.shop.svc:2380", 12)]
    [InlineData("http://orders-1-2.orders-members.shop.svc:2380", null)]
    [InlineData("http://orders-2.orders-members.other.svc:2380", null)]
    [InlineData("http://127.0.0.1:2380", null)]
    public void A_peer_URL_names_a_pod_of_the_same_set_only(string url, int? ordinal)
    {
        Assert.Null(ServerUrl.TryParse(PodAddresses.Example, out ServerUrl? own));
        Assert.Equal(ordinal, PodAddresses.Of(own!)!.OrdinalOf([url]));
    }
}
