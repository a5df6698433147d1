using Xunit;

namespace Quorate.Redis.Tests.Lua;

/// <summary>What the language does: variables, closures, loops, operators, tables, metatables.</summary>
public sealed class LanguageTests
{
    [Fact]
    public void Scripts_answer_as_in_redis() => Snippets.Check("""
        local t={} for i=1,3 do t[i]=function() i=i+1 return i end end return {t[1](),t[1](),t[2](),t[3]()}
          => [:2, :3, :3, :4]
        local t={} for k,v in ipairs{5,6} do t[k]=function() v=v+1 return v end end return {t[1](),t[1](),t[2]()}
          => [:6, :7, :7]
        local t={} local j=0 while j<3 do j=j+1 local x=j t[j]=function() x=x*2 return x end end return {t[1](),t[1](),t[2](),t[3]()}
          => [:2, :4, :4, :6]
        local t={} local i=0 repeat i=i+1 local x=i*10 t[i]=function() return x end until x>=30 return {#t,t[1](),t[3]()}
          => [:3, :10, :30]
        local function counter() local n=0 return function() n=n+1 return n end,function() return n end end local a,b=counter() a() a() return {b(),(counter())()}
          => [:2, :1]
        local a,b,c=(function() return 1,2,3 end)() return {a,b,c}
          => [:1, :2, :3]
        local a,b,c=((function() return 1,2,3 end)()) return {a,b==nil,c==nil}
          => [:1, :1, :1]
        local function f(...) return select('#',...) end return {f(),f(nil),f(nil,nil),f(f()),f((f()))}
          => [:0, :1, :2, :1, :1]
        local function f(...) local a,b=... return a,b,... end return {f(1,2,3)}
          => [:1, :2, :1, :2, :3]
        local function f(...) return {...} end return {#f(),#f(1,2,3),f(4,5)[2]}
          => [:0, :3, :5]
        local function f(...) return (...) end return {f(7,8)}
          => [:7]
        local function f(a,b,...) return a,b,select('#',...) end return {f(1),f(1,2,3,4)}
          => [:1, :1, :2, :2]
        return {(function(...) return ... end)(1,2,3)}
          => [:1, :2, :3]
        return {(function(...) return ... end)(1,2,3),4}
          => [:1, :4]
        local t={1,2,3,[2]='x',n=5,['a b']=6;7} return {t[1],t[2],t[3],t[4],t.n,t['a b']}
          => [:1, :2, :3, :7, :5, :6]
        local t={f=function(self,x) return self.n+x end,n=10} return {t:f(5),t.f({n=1},2)}
          => [:15, :3]
        local a={b={c={}}} function a.b.c.d(x) return x end function a.b.c:e(x) return self==a.b.c and x end return {a.b.c.d(1),a.b.c:e(2)}
          => [:1, :2]
        local x=1 do local x=2 x=3 end return x
          => :1
        local x=1 local x=x+1 return x
          => :2
        local x,y=1,2 x,y=y,x return {x,y}
          => [:2, :1]
        local a={1,2,3} local i=1 i,a[i]=i+1,'x' return {i,a[1],a[2]}
          => [:2, 'x', :2]
        local a,b,c,d=0,(function() return 1,2 end)() return {a,b,c,d==nil}
          => [:0, :1, :2, :1]
        local s=0 for i=10,1,-3 do s=s*100+i end return s
          => :10070401
        local s=0 for i=1,0 do s=1 end return s
          => :0
        local n=0 for i=0,1,0.1 do n=n+1 end return n
          => :11
        local n=0 for i=1,3 do for j=1,3 do if j==2 then break end n=n+1 end end return n
          => :3
        local r={} for i=1,10 do if i%2==0 then r[#r+1]=i elseif i==7 then r[#r+1]='seven' else end end return r
          => [:2, :4, :6, 'seven', :8, :10]
        return {1==1.0,'1'==1,'a'<'b','a'<'B','Z'<'a','10'<'9',''<'a','a'<'ab',not nil,not 0}
          => [:1, nil, :1, nil, :1, :1, :1, :1, :1, nil]
        return {1 and 2,nil and 2,false and 2,1 or 2,nil or 2,false or nil,nil and nil or 3,1 and nil or 4}
          => [:2]
        local a,b=nil,5 return {a and a.x or b,b and b*2 or 0,(a or b)==5,a==nil and 'y' or 'n'}
          => [:5, :10, :1, 'y']
        local function t(x) return x end return {(t(1) and t(2)) or t(3),t(nil) or t(false) or t(4),t(1) and t(nil) and t(3) or 'none'}
          => [:2, :4, 'none']
        local a,b,c=1,2,3 return {a<b and b<c,a<b and b>c,a>b or b<c,not(a<b),not(a>b and b>c),a<b==true,(a<b)==(b<c)}
          => [:1, nil, :1, nil, :1, :1, :1]
        local x=5 local r if x>3 and x<10 then r='in' else r='out' end local q=x>3 and x<4 return {r,q}
          => ['in', nil]
        local x=nil if not x then x=1 end if not (x==2) then x=x+1 end while not (x>=5) do x=x+1 end return x
          => :5
        local r={} for _,v in ipairs{1,2,3,4,5,6} do if (v>1 and v<4) or (v==6 and true) then r[#r+1]=v end end return r
          => [:2, :3, :6]
        local f=false local t=true return {f==false and t==true,(f or t) and (t or f),(f and t) or (t and t),f~=t}
          => [:1, :1, :1, :1]
        return {2^10,2^0.5==math.sqrt(2),10/4*100,7%3,-7%3,7%-3,-7%-3,5.5%2*10,2^-1*100,-2^2}
          => [:1024, :1, :250, :1, :2, :-2, :-1, :15, :50, :-4]
        return {1+2*3-4/2,(1+2)*3,2*3%4,'5'*'2','3'+4,10-'2',-'3',-('3')*2}
          => [:5, :9, :2, :10, :7, :8, :-3, :-6]
        return {1 ..'',1.5 ..'',-0 ..'',1e100 ..'',2^63 ..'',(0.1+0.2)..'',1/3 ..'',100000000000000 ..'',99999999999999 ..'',123456789012 ..''}
          => ['1', '1.5', '-0', '1e+100', '9.2233720368548e+18', '0.3', '0.33333333333333', '1e+14', '99999999999999', '123456789012']
        return {#'abc',#{1,2,3},#'',-#'ab',#{n=1},#{1,2,nil},#{nil,nil,1}}
          => [:3, :3, :0, :-2, :0, :2, :3]
        return 'a'..'b'..1 ..2 ..'c'
          => 'ab12c'
        local s='' for i=1,5 do s=s..i..',' end return s
          => '1,2,3,4,5,'
        return {0x1F,0XfF,1e3,1E-2*100,.5*10,3.*2,0x.8p1}
          => -ERR Error compiling script (new function): user_script:1: malformed number near '0x'
        local t={} t.x=1 t['y']=2 t[1]=3 t[1.0]=4 t['1']=5 return {t.x,t.y,t[1],t['1']}
          => [:1, :2, :4, :5]
        local t={} t[1]=1 t[2]=2 t[3]=3 t[2]=nil local n=0 for k,v in pairs(t) do n=n+k end return n
          => :4
        local t={a=1,b=2,c=3} for k in pairs(t) do t[k]=nil end return next(t)==nil
          => :1
        local t={} for i=1,100 do t[i]=i end for i=1,100 do t[i]=nil end return {#t,next(t)==nil}
          => [:0, :1]
        local t={} for i=1,100 do t['k'..i]=i end for i=1,99 do t['k'..i]=nil end local k,v=next(t) return {k,v}
          => ['k100', :100]
        local t={[1.5]=1,[-1]=2,[0]=3,[2^53]=4,[true]=5} return {t[1.5],t[-1],t[0],t[2^53],t[true],t[false]==nil}
          => [:1, :2, :3, :4, :5, :1]
        local t={} t[t]=1 local f=function() end t[f]=2 return {t[t],t[f],t[{}]==nil}
          => [:1, :2, :1]
        local function fib(n) if n<2 then return n end return fib(n-1)+fib(n-2) end return fib(20)
          => :6765
        local function loop(n,a) if n==0 then return a end return loop(n-1,a+1) end return loop(100000,0)
          => :100000
        local a={} a.f=function(n) if n==0 then return 'done' end return a.f(n-1) end return a.f(50000)
          => 'done'
        local function odd(n) if n==0 then return 'no' end return (function() return odd(n-1) end)() end return odd(9000)
          => 'no'
        local function f() return 1,2,3 end local t={f(),f()} return {#t,t[1],t[2],t[4]}
          => [:4, :1, :1, :3]
        local function f() return 1,2,3 end local t={f(),(f())} return #t
          => :2
        local function f() return end return {type(f())==nil}
          => error ERR user_script:1: bad argument #1 to 'type' (value expected) | @user_script:1
        local function f() end return {(f())==nil,select('#',f()),select('#',(f()))}
          => [:1, :0, :1]
        local a=1 local function f() a=a+1 return a end local function g() return a*10 end f() f() return {g(),a}
          => [:30, :3]
        local function f(n) local function g() n=n+1 return n end return g end local g=f(5) g() return g()
          => :7
        local fs={} for i=1,3 do local j=i local function set(v) j=v end local function get() return j+i end fs[i]={set,get} end fs[1][1](10) return {fs[1][2](),fs[2][2](),fs[3][2]()}
          => [:11, :4, :6]
        local function f(a,b) a=b or a return a end return {f(1),f(1,2),f(nil,false)==nil}
          => [:1, :2, :1]
        local function f(x) local y=x return function() y=y+1 x=x+y return x end end local g=f(1) return {g(),g(),g()}
          => [:3, :6, :10]
        local mt={} mt.__index=mt function mt.new(x) return setmetatable({x=x},mt) end function mt:get() return self.x end local o=mt.new(5) return {o:get(),o.x,o.y==nil}
          => [:5, :5, :1]
        local A={} A.__index=A local B=setmetatable({},{__index=A}) B.__index=B function A:n() return 'A' end function B:m() return self:n()..'B' end return setmetatable({},B):m()
          => 'AB'
        local t=setmetatable({},{__index=function(t,k) local v=k*2 rawset(t,k,v) return v end}) return {t[5],rawget(t,5),t[5]}
          => [:10, :10, :10]
        local r={} for w,x in string.gmatch('a=1,b=2','(%w)=(%w)') do r[#r+1]=w..x end return r
          => ['a1', 'b2']
        local function iter(t,i) i=i+1 if t[i] then return i,t[i] end end local s=0 for i,v in iter,{5,6,7},0 do s=s+i*v end return s
          => :38
        local s=0 for k,v in next,{5,6,7} do s=s+v end return s
          => :18
        local t=setmetatable({},{__call=function(self,a,b) return a+b end}) return {t(1,2),pcall(t,3,4)}
          => [:3, :1, :7]
        return {pcall(function(...) return ... end,1,2,3)}
          => [:1, :1, :2, :3]
        return {select(2,pcall(error,{code=5})).code}
          => [:5]
        local ok,e=pcall(function() local t=setmetatable({},{__index=function(t,k) error('no '..k) end}) return t.foo end) return {ok,e}
          => [nil, 'user_script:1: no foo']
        local ok,e=pcall(function() for i=1,10 do if i==5 then error('at '..i,0) end end end) return e
          => 'at 5'
        local ok,e=xpcall(function() return 1,2 end,function() end) return {ok,e}
          => [:1, :1]
        do return 5 end
          => :5
        if true then return 6 end
          => :6
        while true do return 7 end
          => :7
        return (function() local a={} for i=1,200 do a[i]=i end return select('#',unpack(a)) end)()
          => :200
        local t={1,2,3,4,5,6,7,8,9,10,11,12,13,14,15,16,17,18,19,20,21,22,23,24,25,26,27,28,29,30,31,32,33,34,35,36,37,38,39,40,41,42,43,44,45,46,47,48,49,50,51,52,53} return {#t,t[50],t[51],t[53]}
          => [:53, :50, :51, :53]
        local t={x=1,(function() return 1,2,3 end)()} return {#t,t.x}
          => [:3, :1]
        local t={(function() return 1,2,3 end)(),x=1} return #t
          => :1
        local a a=a or {} a.x=a.x or 5 return a.x
          => :5
        local a={} a[#a+1]='x' a[#a+1]='y' return {#a,a[2]}
          => [:2, 'y']
        local a={10,20,30} local s=0 for i=#a,1,-1 do s=s*100+a[i] end return s
          => :302010
        local s="x" local n=s:len()+(s..s):len() return {n,("%d"):format(5),#s:rep(3)}
          => [:3, '5', :3]
        local f=loadstring('return ...') return {f(1,2)}
          => [:1, :2]
        local f=loadstring('local a=... return a+1') return f(4)
          => :5
        return loadstring('x=1')==nil
          => nil
        return pcall(loadstring('x=1'))
          => nil
        local i=5 local function f() i=i-1 return i>0 end while f() do end return i
          => :0
        local a=5 local b=a>3 and function() return a end or nil return b()
          => :5
        local x={} x.a,x.b=1,2 local y=x y.a,x=7,nil return {y.a,x==nil}
          => [:7, :1]
        local a={} local function g() return a end g().x=5 g()['y']=6 return {a.x,a.y}
          => [:5, :6]
        local n=0 local t=setmetatable({},{__newindex=function(t,k,v) n=n+v end}) t.a=1 t.b=2 t['c']=3 return n
          => :6
        return 9007199254740993
          => :9007199254740992
        return {2^53,2^53+1,-2^53,1e18,2^63,-2^63,-2^64,0.9,-0.9}
          => [:9007199254740992, :9007199254740992, :-9007199254740992, :1000000000000000000, :-9223372036854775808, :-9223372036854775808, :-9223372036854775808, :0, :0]
        local a,b,c,d,e=1,2,3,4,5 local function f() return a+b+c+d+e end a=10 return f()
          => :24
        local r=0 for i=1,3 do local function f() return i end r=r*10+f() end return r
          => :123
        local o={v=0} function o:add(n) self.v=self.v+n return self end return o:add(1):add(2):add(3).v
          => :6
        local function f(a) return a end return f'x'..f"y"..f[[z]]..#f{1,2}
          => 'xyz2'
        local t={} for i=1,10 do t[#t+1]=i end for i=#t,1,-1 do if t[i]%2==0 then table.remove(t,i) end end return t
          => [:1, :3, :5, :7, :9]
        local function f(x) return {x=x} end return {5>f(1).x,5>=f(9).x,1<f(2).x,5==f(5).x,'s'~=f('s').x,5>f(f(1).x).x,2-f(1).x,2^f(3).x}
          => [:1, nil, :1, :1, nil, :1, :1, :8]
        local t={1,{3,4}} return {5>t[2][1],5>t[t[1]+1][2],0>=t[2][t[1]],'a'>('b'..t[1]),10>#t,1>-t[1],(1>t[1])==(2>t[1]),nil==t[2][3],true==(5>t[1])}
          => [:1, :1, nil, nil, :1, :1, nil, :1, :1]
        """);
}
